/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Checks that all nodes of a shared storage reach the same storage: before it is accepted, when a node joins, and for
 * the doctor.
 */
#include "core/core.h"
#include "core/job/job.h"

/* True if there is something to check: shared, usable, and of several nodes. */
bool preflight_is_needed(const Core *c, const StorageConfig *s);

/*
 * *ret: [{"node", "state": "same" / "differs" / "unreachable" / "offline" / "unproved", "kind"?, "id"?, "detail"?,
 * "reason"?}], a new reference, also with an error; it stays NULL if out of memory. Fails if a node reaches another
 * storage or none; the error names the node. `is_new`: storage.cfg does not define it yet, or not like this.
 * `only`: the nodes to compare; NULL: all.
 */
int job_preflight(Job *j, const StorageConfig *s, bool is_new, const StrList *only, json_object **ret,
                  struct storaged_error *err);

/* The same as a job of its own, for a storage of storage.cfg. `rows` is borrowed; fn is called once. */
typedef void (*preflight_fn)(void *userdata, json_object *rows, const struct storaged_error *err);
void preflight_run(Core *c, const StorageConfig *s, preflight_fn fn, void *userdata);
