/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds the volumes that a node holds, from the leases in the cluster directory. The node itself need not be reachable.
 */
#include "core/job/job.h"

/* Appends the ids of the shared volumes that a node holds. */
int job_held_volumes(Job *j, const char *node, StrList *ret, struct storaged_error *err);
/* Like job_held_volumes(), and appends STORAGE:unknown for each damaged lease, which may be that node's. */
int job_held_or_damaged(Job *j, const char *node, StrList *ret, struct storaged_error *err);
/* Appends the ids of the shared volumes that are held by any node that is not in `others`. */
int job_held_by_rest(Job *j, const StrList *others, StrList *ret, struct storaged_error *err);

/*
 * Calls `fn` in a thread, for each node that holds each lease. A linked clone is reported under both of its ids, with
 * and without its template.
 */
typedef int (*held_fn)(void *userdata, const char *node, const char *volume);
int job_each_held_volume(Job *j, held_fn fn, void *userdata, struct storaged_error *err);
/* Like job_each_held_volume(), but blocks. */
int held_each(Core *c, held_fn fn, void *userdata, struct storaged_error *err);
/* Like held_each(), for one storage. Returns -EBADMSG at the end if a lease is damaged. */
int held_each_on(const Paths *p, const char *storage, bool is_local, held_fn fn, void *userdata,
                 struct storaged_error *err);
/*
 * Looks up the leases for the rows of a VOLUME_LIST answer. The id of each leased volume is added as a key to the
 * object `leased`. With `with_holders`, the volume's row also gets "holders".
 */
int job_held_describe(Job *j, const StorageConfig *s, json_object *rows, bool with_holders, json_object *leased,
                      struct storaged_error *err);
/* Returns 1 if the node holds the lease that is stored under exactly this volume id, else 0. No other lease is read. */
int job_held_is_by(Job *j, const char *volid, const char *node, struct storaged_error *err);
/* Notes a volume in the object `seen`. Returns false if it was there already, under any of its ids. */
bool held_note_once(json_object *seen, const char *volume);
/*
 * Returns the first shared volume in `volids` that has a lease, or whose lease can't be read. Returns NULL if there is
 * none.
 */
const char *job_held_pick(Job *j, const StrList *volids);
/*
 * Returns -EBUSY if any node holds this whole LUN under another id. This node counts too, because the two leases could
 * later move to different nodes. Blocks.
 */
int held_check_lun(Core *c, const char *volid, struct storaged_error *err);
/* Returns -EBUSY if an earlier storage with the new storage's id has left leases that still protect the old data. */
int job_held_check_new_id(Job *j, const StorageConfig *s, struct storaged_error *err);
/* -EBUSY if a shared storage with leases is to get another pool, namespace or directory of disks. */
int job_held_check_new_place(Job *j, const StorageConfig *next, struct storaged_error *err);
/* Appends the ids of the storages that have or had leases in the cluster. It blocks. */
int held_list_storages(const Paths *p, StrList *ret);
