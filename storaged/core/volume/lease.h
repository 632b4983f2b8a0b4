/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Which node holds a volume: a record for each volume in the cluster directory. One node holds it exclusively, or two
 * share it under a migration ticket (ticket.h), the source and the target. There is never a third.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <storaged/error.h>
#include <storaged/plugin.h>
#include <storaged/types.h>

#include "base/boot-id.h"
#include "base/fence.h"
#include "base/paths.h"
#include "base/str.h"
#include "core/job/record.h"
#include "wire/volname.h"

#define NODE_NAME_MAX 64                                      /* with the NUL */
#define VOLID_MAX (STORAGE_ID_MAX + 1 + STORAGED_VOLNAME_MAX) /* with the NUL */
#define LEASE_STARTED_MAX 64

typedef struct Lease {
        char volume[VOLID_MAX];      /* its id; for a linked clone the alias, if that is known (alias.h) */
        char node[NODE_NAME_MAX];    /* the holder; if shared, the source. "": there is none, and no record */
        char partner[NODE_NAME_MAX]; /* if shared, the target; else "" */
        /* what node and partner are to the storage: JSON objects from their plugin's `get_client`, or "" */
        char client[STORAGED_CLIENT_MAX], partner_client[STORAGED_CLIENT_MAX];
        char boot[BOOT_ID_SIZE], partner_boot[BOOT_ID_SIZE]; /* in which each has activated it last; or "" */
        char from[NODE_NAME_MAX];        /* the source of the last migration, until the next one begins; or "" */
        uint64_t since;                  /* seconds since 1970 */
        uint64_t generation;             /* new for each owner that did not get it by a migration */
        uint64_t inode;                  /* of a loose file, a hand-named LV or an RBD image; or 0 */
        uint32_t pid;                    /* the process on `node` that activated it last; or 0 */
        char started[LEASE_STARTED_MAX]; /* tells that process from a later one (host/guest-process.h) */
        bool is_followed; /* nobody has asked for it: storaged has found a guest on the volume, and it ends with that
                             guest */
        bool is_split;    /* no migration: an earlier release gave node and partner a lease each, under two ids */
        bool is_unsynced; /* this node holds it only under another id of its storage (records.c) */
} Lease;

#define LEASE_INIT (Lease){ 0 }

/* --- decisions; pure */
static inline bool lease_is_held(const Lease *l)
{
        return l->node[0] != '\0';
}
static inline bool lease_is_shared(const Lease *l)
{
        return l->partner[0] != '\0';
}
bool lease_holds(const Lease *l, const char *node);
/* `node` becomes the exclusive holder. */
void lease_take(Lease *l, const char *volume, const char *node, uint64_t now_usec);
/* The holder shares it with the target. -EBUSY: it is shared with another node; -EINVAL: the holder is the target. */
int lease_join(Lease *l, const char *partner);
/*
 * One holder leaves. If the target of a migration remains, `from` keeps the source: it shows later that the migration
 * was completed. False: the node does not hold the lease.
 */
bool lease_leave(Lease *l, const char *node);
/* Before `node` takes it over. -EBUSY: another holder is not in `dead`. */
int lease_check_dead(const Lease *l, const char *node, const StrList *dead, struct storaged_error *err);
/* Adds a second lease of the same volume; `generation` is that of its ticket, or 0. -EBUSY: over two holders. */
int lease_merge(Lease *l, const Lease *other, uint64_t generation);
/* What the node is to the storage; "": not known, or it is not a holder. */
const char *lease_get_client(const Lease *l, const char *node);
/* Whether the storage sees both holders at one address, so that each may have recorded the other's clients. */
bool lease_has_one_address(const Lease *l);
/* True: it changed. */
bool lease_set_client(Lease *l, const char *node, const char *client);
/* True: it changed. Only for the holder, not for the target of a migration, whose ticket protects it. */
bool lease_set_process(Lease *l, const char *node, uint32_t pid, const char *started);
/* True: it changed. */
bool lease_set_boot(Lease *l, const char *node, const char *boot);
/* Whether its only holder, now in that boot (or NULL), needs it only while a guest runs: it has rebooted, or
 * `is_followed`. */
bool lease_has_lapsed(const Lease *l, const char *boot);
/* Returns -EBUSY; `err` says who holds it and since when. */
int lease_refuse(const Lease *l, struct storaged_error *err);

/* --- records. The lease of a volume on a storage that is not shared is kept on the node itself. */
/* Of the record under the canonical name. */
int lease_path(const Paths *p, const char *storage, const char *volname, bool is_local, char **ret);
/* The files of a storage's leases, as they are: a linked clone may have two. */
int lease_list(const Paths *p, const char *storage, bool is_local, RecordList *ret, struct storaged_error *err);
/* Whether the content of one file makes sense. */
bool lease_is_valid(json_object *record);
/* Without a record nobody holds it. -EBADMSG: the record is damaged, `err` says what to do. */
int lease_load(const char *path, const char *volume, Lease *ret, struct storaged_error *err);
/* The same; if there are two records for one holder, takes the one that a ticket with this generation is for. */
int lease_load_for(const char *path, const char *volume, uint64_t generation, Lease *ret, struct storaged_error *err);
/* The same for an id as the storage lists it. It reads no directory, so it suits long lists. */
int lease_load_listed(const char *path, const char *volume, Lease *ret, struct storaged_error *err);
/* Writes the record, or removes it if nobody holds the lease. Durable when it returns. */
int lease_store(const char *path, const Lease *l, const Fence *fence, struct storaged_error *err);

/* A short text, such as a node's name. -EBADMSG: it is missing though required, empty, or too long. */
int record_get_text(json_object *o, const char *key, bool is_required, char *ret, size_t size);
/* Appends the rows that the API shows for its holders. */
int lease_add_holders(json_object *rows, const Lease *l);
