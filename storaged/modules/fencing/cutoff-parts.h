/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The parts of cutoff.c that fence-node.c uses, too. All need a locked fencing state. */
#include "modules/fencing/cutoff.h"
#include "modules/fencing/fencing-state.h"

typedef struct Cutoff {
        Job *job;
        FencingState *fencing_state;
        const char *node, *storage;
        unsigned flags;
} Cutoff;

/* Gives the node an entry, unless it has one, sets its state, and adds its present addresses. Saves nothing. */
int cutoff_enter(FencingState *r, const char *node, const char *state, struct storaged_error *err);
/* -ESHUTDOWN if the storage refuses this side of the cluster, which may then be fenced itself. */
int cutoff_check_own_access(const Cutoff *x, struct storaged_error *err);
/* Whether the storage refuses the node's own trial write. Negative: there is no answer. */
int cutoff_is_refused(const Cutoff *x);
/* Cuts the node off one storage, and saves the result in its row, also after a failure. */
int cutoff_run(const Cutoff *x, CutoffProof *ret, struct storaged_error *err);
/* Makes the lock manager or the server release what the node holds. `groups`: see the action fence-unlock. */
int cutoff_unlock(const Cutoff *x, const char *groups, struct storaged_error *err);
/* Undoes cutoff_run(), and removes the row. Saves nothing. */
int cutoff_revert(const Cutoff *x, struct storaged_error *err);
/* Like cutoff_revert(), for a fence whose row was lost. */
int cutoff_revert_unrecorded(const Cutoff *x, struct storaged_error *err);
