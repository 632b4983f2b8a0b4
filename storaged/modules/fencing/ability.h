/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds out which storages could fence a node, and admit it again, without doing so. */
#include "base/str.h"
#include "modules/fencing/fencing-state.h"

/*
 * Runs the dry run of a fence of `node` on one storage. If `node` is NULL, the fence may be that of any node, and this
 * node publishes the result. fencing_is_refusal() tells from the error whether the failure is likely to last.
 */
int job_fencing_probe(Job *j, FencingState *fencing_state, const char *node, const char *storage,
                      struct storaged_error *err);

enum {
        ABILITY_E_KEY_MISSING = 1, /* a storage can't fence because a node has not registered its key yet */
};

/*
 * Appends the `storages` that pass job_fencing_probe() to *ret, in their order, and those that gave no clear answer to
 * `ret_silent`, which may be NULL. Each storage costs the start of a worker. May return ABILITY_E_KEY_MISSING.
 */
int job_fencing_list_able(Job *j, const char *node, const StrList *storages, StrList *ret, StrList *ret_silent,
                          struct storaged_error *err);
/* Appends the storages that can't fence, according to the last probe of this node or of another. */
int job_fencing_list_blocked(Job *j, StrList *ret, struct storaged_error *err);
/* Returns why another node has found that the storage can't fence, or NULL. The text belongs to the fencing state. */
const char *ability_find_obstacle(const Core *c, const FencingState *fencing_state, const char *storage);
/*
 * Returns the member "cannot-fence" for this node's record, or NULL if no storage belongs there. For storages that were
 * not probed since storaged started, the previous `record` holds.
 */
json_object *ability_describe_obstacles(const Core *c, json_object *record);

/* Whether the storage's plugin can check that a fence could be lifted again. */
bool ability_can_probe_undo(const StorageConfig *s);
/* Returns -EPERM, with the remedy, if `node` lacks the right to lift a fence on the storage. */
int job_fencing_probe_undo(Job *j, const char *node, const char *storage, struct storaged_error *err);
/* Refuses to do `what` if an online node lacks that right on a storage. A storage that does not answer passes. */
int job_fencing_check_undo(Job *j, const char *what, struct storaged_error *err);
