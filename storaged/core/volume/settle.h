/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Settles the work that lost nodes have left unfinished: it is finished or undone, so that it blocks no guest.
 *
 * Each kind of record that stands for such work says who settles it (Settlement in core/job/record.h). If the other
 * nodes do, a module lists a Settler for the kind. This file calls the settlers: in the background for all work, and
 * for one volume before that volume is taken over. docs/dev/lost-nodes.md has the rules.
 */
#include "core/job/background-task.h"
#include "core/nodes/proof.h"

/* What is to be settled, and what the command that asks for it says about the lost nodes. */
typedef struct Settling {
        const char *volid; /* only the work on this volume; NULL for all work */
        enum proof_word word;
        bool is_for_ha_guest; /* as in ProofQuestion */
} Settling;

/* Work of a lost node is left, for example because there is no proof yet. */
enum { SETTLE_E_PENDING = 1 };

typedef struct Settler {
        const struct RecordKind *kind;
        /*
         * Returns 0, SETTLE_E_PENDING or an error. It may run on several nodes at once, and again after an
         * interruption at any point.
         */
        int (*run)(Job *j, const Settling *s, struct storaged_error *err);
} Settler;

/* Whether the node is an offline or a former member. That is no proof that it has stopped. */
bool settle_is_lost(const Core *c, const char *node);
/* Returns the enum proof that the node can't write to the volume, or an error. */
int job_settle_find_proof(Job *j, const Settling *s, const char *volid, const char *node, struct storaged_error *err);

/* Returns the arguments with which VOLUME_ACTIVATE takes a volume over on the same evidence, as a new reference. */
json_object *settle_make_takeover_args(const Settling *s);

/* Collects the results of several pieces of work. A zeroed struct stands for no work. */
typedef struct SettleResults {
        bool is_pending;
        struct storaged_error failure; /* the first one */
} SettleResults;

/* Notes the result `r` of one piece of work. One failure must not keep the other pieces from being settled. */
void settle_note(SettleResults *results, int r, const struct storaged_error *why);
/* Returns what a settler returns after these results. */
int settle_sum_up(const SettleResults *results, struct storaged_error *err);

/*
 * Settles as much of the work on one volume as can be settled now. Returns 0, SETTLE_E_PENDING or an error. Don't hold
 * the volume's lock.
 */
int job_settle_volume(Job *j, const Settling *s, struct storaged_error *err);

extern const BackgroundTask settle_background_task;
