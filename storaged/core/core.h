/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The state of the daemon: paths, schema, configuration, storages, tasks, locks. One thread owns it, and no function
 * blocks: what takes time calls back.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include <json-c/json.h>
#include <storaged/error.h>
#include <systemd/sd-event.h>

#include "base/digest.h"
#include "base/fs.h"
#include "base/paths.h"

#define GUEST_QM "/usr/sbin/qm" /* below the root: Proxmox VE is installed */
#define MODULE_STATES_SIZE 1024

typedef struct Asides Asides;
typedef struct ClusterLocks ClusterLocks;
typedef struct Config Config;
typedef struct Core Core;
typedef struct Defining Defining;
typedef struct HttpsCert HttpsCert;
typedef struct Job Job;
typedef struct Links Links;
typedef struct Membership Membership;
typedef struct Recovery Recovery;
typedef struct Offload Offload;
typedef struct Gather Gather;
typedef struct Proofs Proofs;
typedef struct StorageTable StorageTable;
typedef struct Schema Schema;
typedef struct StorageConfig StorageConfig;
typedef struct Streams Streams;
typedef struct TaskStore TaskStore;
typedef struct OpLock OpLock;
typedef struct VolumeJob VolumeJob;
typedef struct Watch Watch;
typedef struct WorkerPool WorkerPool;

struct Core {
        Paths paths;
        char *node;
        sd_event *event;
        Schema *schema;
        Config *config;         /* the current configuration; a change replaces it as a whole */
        FsSeen config_seen;     /* the file when it was last read */
        uint64_t config_turn;   /* how often the file was read */
        bool is_config_old;     /* the file could not be read last time */
        bool is_config_unknown; /* the file could not be read since the start */
        bool is_late;           /* the cluster file system has not answered since the start */
        WorkerPool *workers;
        struct OneShot *spare;      /* core/storage/oneshot.c */
        StorageTable *storages;     /* core/storage/storage.h */
        struct ClusterFiles *files; /* core/config/cluster-file.h */
        struct Login *login;        /* access/login.h */
        TaskStore *tasks;           /* core/job/task.h */
        Membership *members;        /* cluster/membership.h */
        ClusterLocks *locks;        /* cluster/lock.h */
        Asides *asides;             /* core/job/aside.h; NULL until the first */
        Offload *writes;            /* core/config/config-file.h; NULL until the first */
        struct Writing *writing;    /* a write that is running */
        Watch *watch;               /* cluster/watch.h: reports changes that other nodes make */
        Links *links;               /* core/nodes/links.h; NULL: passive */
        HttpsCert *https_cert;      /* core/nodes/https-cert.h; NULL: no HTTPS port */
        StrList fenced_storages;    /* those that refuse this node, according to the record of fences */
        LIST_HEAD(, Job) jobs;      /* core/job/job.h; the newest first */
        unsigned n_jobs;
        const struct BackgroundTask *const *background_tasks; /* core/job/background-task.h; NULL ends; NULL: passive */
        LIST_HEAD(, BackgroundTaskState) background_task_states; /* core/job/background-task.c */
        Streams *streams;                                        /* core/nodes/stream.h */
        Proofs *proofs;                                          /* core/storage/proof.h */
        Gather *gather;                                          /* core/nodes/gather.h */
        json_object *first_seen;                                 /* wire/first-seen.h */
        OpLock *holds;                                           /* core/volume/operation-lock.c */
        json_object *node_records;           /* each node's fence_node_record_kind, as modules/fencing read it last */
        Recovery *recovery;                  /* core/volume/migrate.h */
        unsigned gone_after_s, node_grace_s; /* DaemonOptions */
        unsigned stall_wait_s;               /* likewise */
        uint32_t *containers;                /* the ids of all containers in the cluster directory */
        size_t n_containers;
        struct {
                char digest[DIGEST_SHA1_HEX]; /* of the storage.cfg for which an update was begun */
                uint64_t wait_end_usec;
        } storage_aliases; /* core/storage/storage-aliases.c */
        sd_event_source *config_watch;
        bool is_stopping;    /* nothing new may begin */
        bool is_passive;     /* storages, tasks and locks are NULL */
        int root_lock;       /* only one storaged may run for each root directory */
        uint64_t start_usec; /* CLOCK_REALTIME */
        max_align_t module_states[MODULE_STATES_SIZE / sizeof(max_align_t)]; /* core/module.h */
};

/*
 * The answer to a call: either `data` (borrowed; NULL is JSON null), or `raw`, JSON text that is sent as it is
 * (borrowed, too). With an error there is neither.
 */
typedef struct Reply {
        json_object *data;
        const char *raw;
        size_t raw_len;
} Reply;

typedef void (*reply_fn)(void *userdata, const Reply *reply, const struct storaged_error *err);

/* The storage with that id, if it can be used on this node; else NULL with `err`. */
const StorageConfig *core_find_usable(Core *c, const char *id, struct storaged_error *err);
/* The path of a file that is installed beside storaged-worker. The caller frees it; NULL: out of memory. */
char *core_locate_file(const Core *c, const char *name);
/* The cluster locks that this daemon holds or waits for: [{name, node, reason, held_for, waiting}]. New reference. */
json_object *core_locks_to_json(Core *c);
/*
 * {"running", "abandoned", "max_workers", "max_abandoned", "jobs": jobs_to_json()}; new reference; NULL: out of memory.
 */
json_object *core_workers_to_json(const Core *c);
/* Tells whether a file exists. `name` is its absolute path below the daemon's root directory. */
bool core_has_file(const Core *c, const char *name);
/* Tells whether Proxmox VE is installed on this node. */
bool pve_is_host(const Core *c);
