/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The replicated state machine: takes changes from this node's users, has them ordered, applies those of all members,
 * stores them, and answers. It knows neither FUSE nor the meaning of the files.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <systemd/sd-event.h>

#include <storaged/cleanup.h>
#include <storaged/error.h>

#include "clusterfs/clusterlog.h"
#include "clusterfs/engine/corosync.h"
#include "clusterfs/store/db.h"
#include "clusterfs/store/op.h"
#include "clusterfs/store/tree.h"

/* Where a change is when it is acknowledged. Each node chooses for itself. */
enum sync_mode {
        SYNC_FULL,   /* on the disks of this node and of a majority */
        SYNC_LOG,    /* in the write-ahead log of this node's database, without fsync */
        SYNC_NORMAL, /* ordered, and applied in memory */
};

typedef struct EngineOptions {
        const char *state_dir; /* <dir>/clusterfs.db, <dir>/conflicts/ */
        const char *node;      /* our name */
        bool is_local;         /* no Corosync: one node, quorate */
        enum sync_mode sync;
        uint64_t max_bytes;
        uint64_t lock_usec;   /* age at which a lock may be dropped */
        uint64_t verify_usec; /* how often the first member makes all compare their trees */
        uint16_t wire_max, wire_min;
} EngineOptions;

#define ENGINE_VERIFY_USEC (3600 * UINT64_C(1000000))
#define ENGINE_LOCK_USEC (120 * UINT64_C(1000000))

typedef struct EngineEvents {
        /* `path` has changed, by `writer`; NULL: anything may have (a tree was taken from others). */
        void (*changed)(void *userdata, const char *path, uint64_t version, uint32_t writer);
        /* `n` is new, has changed or is about to be removed. Called before anybody can learn of the change. */
        void (*touched)(void *userdata, const Node *n, uint32_t writer);
        /* `n` is about to be removed. */
        void (*removing)(void *userdata, const Node *n);
        /* Everything ordered before this node's change number `sequence` has been applied; that change is next. */
        void (*ordered)(void *userdata, uint64_t sequence);
        /* Membership or quorum has changed. */
        void (*membership)(void *userdata);
        /* From engine_send_beat() on any node. */
        void (*beat)(void *userdata, const char *text, size_t len);
        void *userdata;
} EngineEvents;

typedef struct Engine Engine;

/* `result`: 0 or -errno; `ino`: the object created or changed. */
typedef void (*engine_done_fn)(void *userdata, int result, uint64_t ino);

int engine_new(sd_event *event, const EngineOptions *options, const EngineEvents *events, Engine **ret,
               struct storaged_error *err);
/* Commits what is pending; changes without an answer are answered with -EIO. */
Engine *engine_free(Engine *e);
DEFINE_CLEANUP(Engine *, engine_free)
/* Hands over the connection when the daemon ends: free it last, because Corosync may block. NULL in local mode. */
Corosync *engine_take_corosync(Engine *e);

/* Nobody waits for an answer, and everything is stored. */
bool engine_is_idle(const Engine *e);
/* Valid until the event loop runs again. */
const Tree *engine_tree(const Engine *e);
/* 0: changes may be made; -EACCES: no quorum; or why the database can't take any. */
int engine_can_write(const Engine *e);
/* 0, or why the database did not accept the last write, even if it is retried with each change. */
int engine_can_store(const Engine *e);
bool engine_is_quorate(const Engine *e);
bool engine_is_local(const Engine *e);
/*
 * `op` is copied. `done` is called once, perhaps before this returns; NULL: nobody waits. A fenced change can return
 * -ETIMEDOUT if its outcome is unknown, because this node took over the others' tree meanwhile.
 */
void engine_submit(Engine *e, const Op *op, engine_done_fn done, void *userdata);
/*
 * A change without effect. `done` gets -ENOENT once everything that anybody was told of before this call has been
 * applied here; any other error: it could not be ordered.
 */
void engine_order(Engine *e, engine_done_fn done, void *userdata);
/* The number of the last change sent; later ones have higher numbers. */
uint64_t engine_sequence(const Engine *e);
/* Sends, stores and answers what has been collected: call it after a batch of requests. */
void engine_settle(Engine *e);
/* Someone wants this lock: -EACCES unless it has expired by our clock. */
int engine_ask_lock(Engine *e, uint64_t ino);
/* Whether the node that holds this lock has left the cluster. Not if only its clusterfs has. */
bool engine_is_lock_abandoned(const Engine *e, const Node *lock);
/* 0 if this node has taken the lock, which may be NULL. See LockReclaim. -EAGAIN: the tree may be outdated. */
int engine_check_own_lock(const Engine *e, const Node *lock, bool must_be_inherited);
/* Adds an entry to the cluster log, here and on all members. */
void engine_log(Engine *e, int priority, const char *tag, const char *fmt, ...) __attribute__((format(printf, 4, 5)));
void engine_log_entry(Engine *e, const LogEntry *entry);
/* Sends a text to all nodes, but only while this one could also make a change. */
void engine_send_beat(Engine *e, const char *text);
const ClusterLog *engine_clusterlog(const Engine *e);
/* NULL in local mode. */
const ClusterInfo *engine_info(const Engine *e);
uint32_t engine_nodeid(const Engine *e);
/* One line for .debug and the service manager. */
void engine_describe(const Engine *e, StrBuf *b);
