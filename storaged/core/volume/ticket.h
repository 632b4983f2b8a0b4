/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Migration tickets. Only under a ticket may a second node have a volume active. The ticket is a record in the cluster
 * directory with source, target, expiry, and whether the migration is to be completed or undone.
 */
#include "core/volume/lease.h"

#define TICKET_LIFE_S 3600u  /* by default */
#define TICKET_RENEWAL_S 60u /* added while its guest is still migrating */

enum ticket_state {
        TICKET_NONE,       /* no record */
        TICKET_PREPARED,   /* the target may join; the source owns it */
        TICKET_COMMITTING, /* decided: the source leaves, then the target owns it */
        TICKET_ABORTING,   /* decided: the target leaves, then the source owns it */
};

typedef struct Ticket {
        char volume[VOLID_MAX];
        char source[NODE_NAME_MAX], target[NODE_NAME_MAX];
        uint64_t created, expires; /* seconds since 1970 */
        uint64_t generation;       /* of its lease; it is void for any other */
        enum ticket_state state;
} Ticket;

#define TICKET_INIT (Ticket){ 0 }

/* What a node has to do next for a volume with a ticket. */
enum ticket_step {
        TICKET_WAIT,   /* nothing, or it is the other node's turn */
        TICKET_COMMIT, /* it has expired, and the guest is on the target: commit it */
        TICKET_ABORT,  /* it has expired: abort it */
        TICKET_LEAVE,  /* deactivate here, then leave the lease */
        TICKET_SETTLE, /* sole holder: activate exclusively here, then remove the ticket */
        TICKET_DROP,   /* its lease no longer exists: remove it */
};

/* What is known about the guest of a ticket. */
enum ticket_guest {
        TICKET_GUEST_STAYED,    /* it is not on the target, or there is none */
        TICKET_GUEST_ARRIVED,   /* it is on the target */
        TICKET_GUEST_MIGRATING, /* it has `lock: migrate`, wherever it is, or the target's QEMU waits for it */
};

/* --- decisions; pure */
/* False: the ticket is void, because it was written for an earlier lease. */
bool ticket_is_for(const Ticket *t, const Lease *l);
/* `guest_node`: where the guest's configuration is, NULL if nobody knows. */
enum ticket_step ticket_next(const Ticket *t, const Lease *l, const char *node, const char *guest_node, uint64_t now_s);
/* Whether `node` has to look at the guest now: to renew the ticket in time, or to decide it. */
bool ticket_is_expiring(const Ticket *t, const Lease *l, const char *node, uint64_t now_s);
/* Fills the ticket in, or renews it. `node` must be the only holder. 0, -EBUSY, -EINVAL. */
int ticket_prepare(Ticket *t, const Lease *l, const char *node, const char *target, uint64_t now_s, uint64_t life_s,
                   struct storaged_error *err);
/* 0: the target may join now; else -EBUSY. */
int ticket_admit(const Ticket *t, const Lease *l, const char *node, uint64_t now_s, struct storaged_error *err);
/*
 * Commits or aborts, once. 0: done, or the same was decided before. -EBUSY: the opposite was decided before, or the
 * target has not joined and there is nothing to commit. -ENOENT: there is no ticket. `target` is only checked, or NULL.
 */
int ticket_decide(Ticket *t, const Lease *l, enum ticket_state decision, const char *target,
                  struct storaged_error *err);
/*
 * Commit or abort without a ticket. 0: the lease is as that decision leaves it, because it was made before or the
 * recovery was faster. -EBUSY: an abort after the commit; else -ENOENT. `target` NULL: that of the last migration.
 */
int ticket_check_done(const Lease *l, enum ticket_state decision, const char *target, struct storaged_error *err);

/* --- records */
int ticket_path(const Paths *p, const char *volume, char **ret);
/* Without a record: TICKET_NONE. -EBADMSG: the record is damaged, `err` says what to do. */
int ticket_load(const char *path, const char *volume, Ticket *ret, struct storaged_error *err);
/* Writes the record, or removes it if the state is TICKET_NONE. */
int ticket_store(const char *path, const Ticket *t, const Fence *fence, struct storaged_error *err);
/* Makes the other nodes read the ticket at once: the lease has changed, and it may be their turn. */
void ticket_touch(const char *path);
/* The volumes that have a ticket, each once, sorted. */
int ticket_list(const Paths *p, StrList *ret);
/* Whether the content of one file makes sense. */
bool ticket_is_valid(json_object *record);

const char *ticket_state_to_string(enum ticket_state state);
