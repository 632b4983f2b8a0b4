/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The functions of cutoff.c that this module's other files use, too. For those that change a storage or the record of
 * fences, the caller must have loaded the FencingState with job_fencing_state_lock().
 */
#include "modules/fencing/cutoff.h"
#include "modules/fencing/fencing-state.h"

typedef struct Cutoff {
        Job *job;
        FencingState *fencing_state;
        const char *node, *storage;
        unsigned flags;
} Cutoff;

/*
 * Creates or updates the node's entry in the record of fences: sets its state, and adds the node's present addresses.
 * Does not save the record.
 */
int cutoff_enter(FencingState *r, const char *node, const char *state, struct storaged_error *err);
/*
 * Checks that this partition of the cluster can still write to the storage. Returns -ESHUTDOWN if the storage refuses,
 * in which case this partition may itself be fenced.
 */
int cutoff_check_own_access(const Cutoff *x, struct storaged_error *err);
/*
 * Asks the fenced node to try a write, and returns whether the storage has refused it. Returns a negative value if
 * there is no answer.
 */
int cutoff_is_refused(const Cutoff *x);
/*
 * Checks all that cutoff_run() needs of the storage, with the same code, and shuts nobody out. If `x->node` is "", it
 * checks this node's part in any fence: that it could fence another node, and could be fenced itself. The storage can
 * fence only if that succeeds on all nodes. -ENOKEY: a node has no reservation key on a LUN.
 */
int cutoff_dry_run(const Cutoff *x, struct storaged_error *err);
/*
 * Asks the storage whether it still enforces the recorded fence. *ret_params gets the parameters that it has confirmed,
 * which name the keys of nodes that were admitted since, too.
 */
int cutoff_confirm(const Cutoff *x, CutoffProof *ret, json_object **ret_params, struct storaged_error *err);
/* Whether cutoff_confirm() can be called: the plugin has such a check, and the fence has recorded its parameters. */
bool cutoff_can_confirm(const Cutoff *x);
/* Cuts the node off one storage. Saves the result, even a failure, in the storage's row in the record of fences. */
int cutoff_run(const Cutoff *x, CutoffProof *ret, struct storaged_error *err);
/*
 * Makes the lock manager or the file server release the fenced node's locks. `groups` lists volume groups, and is
 * passed to the plugin's action fence-unlock.
 */
int cutoff_unlock(const Cutoff *x, const char *groups, struct storaged_error *err);
/*
 * Gives the node access to the storage again, and removes the storage's row from the record of fences. Does not save
 * the record.
 */
int cutoff_revert(const Cutoff *x, struct storaged_error *err);
/* Like cutoff_revert(), for a fence that is missing from the record of fences. */
int cutoff_revert_unrecorded(const Cutoff *x, struct storaged_error *err);
