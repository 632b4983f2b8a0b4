/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Internals of the engine, for engine*.c only. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <systemd/sd-event.h>

#include "base/vec.h"
#include "clusterfs/engine/engine.h"
#include "clusterfs/engine/frame.h"
#include "clusterfs/engine/outbox.h"
#include "clusterfs/engine/pair.h"
#include "clusterfs/engine/resync.h"
#include "clusterfs/engine/sync.h"

enum phase { PHASE_LOCAL, PHASE_DOWN, PHASE_WAIT, PHASE_RECEIVE, PHASE_ACTIVE, PHASE_EXCLUDED, PHASE_REFUSED };

/* A change made on this node, from its submission to its answer. */
typedef struct Change Change;

struct Change {
        Change *next;
        StrBuf body;    /* kept until it has been applied, to be sent again in a new term */
        bool is_fenced; /* depends on a lock, named by its number */
        uint64_t sequence;
        engine_done_fn done;
        void *userdata;
        uint64_t ino, index, ticket, applied_usec;
};

typedef struct ChangeList {
        Change *first, **last;
} ChangeList;

/* A change that arrived while the tree is being received. */
typedef struct Held {
        Member from;
        FrameHeader header;
        uint8_t *body;
        size_t len;
} Held;

typedef struct Peer {
        Member member;
        bool has_state, is_admitted;
        bool is_excused;  /* did not send its state in time: this configuration continues without it */
        bool is_stranger; /* does not belong to the cluster: its frames are dropped */
        bool is_slow;     /* does not acknowledge: nobody waits for it until it does */
        MemberState state;
        uint64_t last_index; /* index of the tree when the last message of this member was delivered */
        uint64_t acked;      /* it has stored everything up to this index */
} Peer;

struct Engine {
        sd_event *event;
        EngineOptions options;
        EngineEvents events;
        char *state_dir, *node;
        Tree *tree;
        History history;
        Db *db;
        Corosync *corosync;
        Outbox *outbox;
        FrameParts *parts;
        enum phase phase;
        VEC(Peer) peers;
        PairRole pair_role;
        PairClock pair_clock;
        sd_event_source *pair_tick;
        Term term;
        uint16_t wire;
        uint64_t sequence;
        bool is_quorate, state_dirty, ack_owed;
        bool was_cut_off;        /* has been without quorum since this node was last active: no lock could be renewed */
        uint64_t active_usec;    /* when this node joined the term */
        uint64_t ack_later_usec; /* when to acknowledge changes that nobody waits for; 0: there are none */
        bool is_open;            /* this node may send changes in this term */
        ChangeList sent, applied; /* sent: not yet delivered; applied: not yet answered */
        bool is_refused;          /* the last time that it met the others */
        bool is_identity_due;     /* the tree may lack a confirmed identity */
        uint64_t proposed_term;   /* in which this node last proposed one */
        Donor *donor;
        Receiver *receiver;
        VEC(Held) held;
        size_t held_bytes;
        ClusterLog log;
        TreeSink sink;
        uint32_t current_writer;
        uint64_t first_own_index; /* of the first change that this process has made; 0: none yet */
        sd_event_source *db_io, *retry, *verify, *watch;
        uint64_t progress; /* counts what arrived while receiving; its value when `watch` was set */
        uint64_t progress_seen;
        uint8_t verify_sum[TREE_HASH_SIZE];
        uint64_t verify_index;                    /* 0: not verified in this term */
        uint64_t committed;                       /* ticket */
        uint64_t committed_at_beat, db_busy_usec; /* since when beats have found it busy with one batch; or 0 */
        uint64_t flushing_index, stored_index,
                confirmed_index; /* being written to disk, on disk, acknowledged to the others */
};

/* engine.c */
void change_list_init(ChangeList *l);
void change_list_add(ChangeList *l, Change *c);
Change *change_list_take(ChangeList *l, Change **at);
void change_finish(Change *c, int result);
void change_list_fail(ChangeList *l, int error);
bool engine_is_voter(const Engine *e, const Peer *p);
void engine_arm_retry(Engine *e, uint64_t usec);
void engine_tell_all_changed(Engine *e);

/* engine-send.c */
int engine_send_now(void *userdata, const void *header, size_t header_len, const void *data, size_t len);
int engine_send(Engine *e, uint16_t type, uint32_t flags, uint64_t sequence, StrBuf *body, bool bulk);
void engine_send_change(Engine *e, Change *c);
void engine_send_state(Engine *e);
void engine_pump(Engine *e);

/* engine-answer.c */
void engine_open(Engine *e);
void engine_ack_later(Engine *e);
void engine_forget_stored(Engine *e);
void engine_answer(Engine *e);
int engine_on_db(sd_event_source *s, int fd, uint32_t revents, void *userdata);
int engine_on_retry(sd_event_source *s, uint64_t usec, void *userdata);

/* engine-deliver.c */
void engine_deliver_change(Engine *e, Member from, const FrameHeader *h, const uint8_t *body, size_t len);
void engine_on_message(void *userdata, Member from, const void *data, size_t len);
void engine_on_settled(void *userdata);

/* engine-lock.c */
void engine_renew_locks(Engine *e);
void engine_deliver_lock_ask(Engine *e, const uint8_t *body, size_t len);

/* engine-send.c: the cluster log */
void engine_deliver_log(Engine *e, Member from, const uint8_t *body, size_t len);

/* engine-verify.c */
void engine_deliver_verify(Engine *e);
void engine_deliver_checksum(Engine *e, Member from, const uint8_t *body, size_t len);
int engine_on_verify(sd_event_source *s, uint64_t usec, void *userdata);

/* engine-term.c */
void engine_try_sync(Engine *e);
Peer *engine_find_peer(Engine *e, Member m);
void engine_on_members(void *userdata, const Member *members, size_t n);
void engine_on_quorum(void *userdata, bool is_quorate);
void engine_become_active(Engine *e);
void engine_deliver_state(Engine *e, Member from, const uint8_t *body, size_t len);

/* engine-term.c: after a split */
void engine_split(Engine *e, const Member *members, size_t n);

/* engine-identity.c */
void engine_add_identity(const Engine *e, MemberState *s);
void engine_identity_on_change(Engine *e, const char *path);
void engine_make_identity(Engine *e);
bool engine_refuse_foreign_nodes(Engine *e);

/* engine-pair.c */
void engine_pair_reset(Engine *e);
int engine_pair_on_tick(sd_event_source *source, uint64_t usec, void *engine);
void engine_pair_on_members(Engine *e);
void engine_pair_on_quorum(Engine *e);
void engine_pair_report_wait(const Engine *e);
bool engine_pair_promise(Engine *e);
void engine_pair_on_active(Engine *e);
bool engine_pair_is_quorate(const Engine *e, bool is_quorate);

/* engine-excuse.c */
void engine_watch(Engine *e);
int engine_on_watch(sd_event_source *s, uint64_t usec, void *userdata);
void engine_deliver_excuse(Engine *e, Member from, const uint8_t *body, size_t len);

/* engine-receive.c */
void engine_receive_failed(Engine *e, int error);
void engine_forget_held(Engine *e);
void engine_deliver_index(Engine *e, const uint8_t *body, size_t len);
void engine_deliver_data(Engine *e, const uint8_t *body, size_t len);
void engine_hold_change(Engine *e, Member from, const FrameHeader *h, const uint8_t *body, size_t len);
