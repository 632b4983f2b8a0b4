/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The locks of shared volume groups on this node. */
#include <json-c/json.h>

#include <storaged/plugin.h>

#include "common-lvm/cmd.h"

/*
 * Checks whether this node can use such locks. -EHOSTDOWN: a daemon for them is not running. *ret, to be freed, is
 * {"host_id"} from the node's own configuration, or NULL.
 */
int locks_check(const struct storaged_host *host, const char *locking, json_object **ret, struct storaged_error *err);
/*
 * Sets this node's host id for sanlock, and the program that cuts volumes off when leases are lost. Keeps existing
 * settings.
 */
int locks_configure(const struct storaged_host *host, unsigned host_id, struct storaged_error *err);
/*
 * Adds what keeps the global lock with the other lock manager to such an answer: "rivals", the groups that use it, and
 * "fixed", its name if lvmlockd is tied to it.
 */
int locks_add_rivals(const struct storaged_host *host, const char *locking, json_object *answer);
/* Before this group begins to use sanlock: takes the global lock from DLM, unless another group needs that. */
bool locks_leave_dlm(const char *vg);
/* Starts the locks, and waits until they are ready. */
int locks_start(const struct storaged_host *host, LvmCmd *c, const char *vg, struct storaged_error *err);
/*
 * Removes a volume group without volumes, after its locks were stopped on all other nodes; waits until sanlock has
 * noticed that. Moves the global lock to another group.
 */
int locks_remove_vg(const struct storaged_host *host, LvmCmd *c, const char *vg, const char *lock_type,
                    struct storaged_error *err);
/* Changes the lock type, from or to "none". A group leaves sanlock under the same conditions as in locks_remove_vg().
 */
int locks_convert_vg(const struct storaged_host *host, LvmCmd *c, const char *vg, const char *from, const char *to,
                     struct storaged_error *err);
