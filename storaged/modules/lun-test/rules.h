/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Turns what the nodes have observed into the results of checks. Pure.
 *
 * The data decides: a write counts as done only if every path reads it back, and as refused only if another node still
 * reads the old stamp.
 *
 * Only evidence against the array fails a check: a conflict on a registered path, a command that it rejects as illegal,
 * or wrong data. A rule returns any other error as a NodeError, and the test then ends without a result.
 */
#include "modules/lun-test/checks.h"
#include "modules/lun-test/observation.h"

#define RULES_STALL_MAX_MS 120000u /* guests wait this long for a LUN without paths */

/* An error that says nothing about the array. It borrows from an observation, and is all NULL if there is none. */
typedef struct NodeError {
        const char *node, *error;
} NodeError;

/* --- `facts` are all nodes' answers to the action of that name */

/* Judges CHECK_IDENTITY and CHECK_RESERVATIONS. */
void rules_judge_facts(Checks *checks, const Observations *facts);
/* Judges CHECK_KEYS, CHECK_SHARED_KEYS and CHECK_POWER_LOSS, after all nodes have registered. */
void rules_judge_keys(Checks *checks, const Observations *facts);
/* Fails CHECK_UNFENCE if a path still shows a reservation. */
void rules_judge_release(Checks *checks, const Observations *facts);

/* Fails the check if the array has refused the step, and returns whether it has. */
bool rules_judge_refusal(Checks *checks, enum check_id id, const Observation *step);

/* Each path in `writes` has stamped its own block with `mark`, and `reads` has all those blocks. */
NodeError rules_judge_writes(Checks *checks, enum check_id id, const Observations *writes, const Observations *reads,
                             int64_t mark);

/* A fenced node has sent `command` on each path, to blocks with `old_mark`. Then another node has read them. */
typedef struct Intrusion {
        const char *command;
        const Observation *attempt, *read;
        int64_t old_mark;
} Intrusion;

/* The intrusions of all fenced nodes that belong to one check. */
typedef struct IntrusionTally {
        size_t n_refused, n_skipped; /* commands that met a conflict, and those for paths on standby or down */
        const char *unsupported;     /* a command that the LUN lacks */
} IntrusionTally;

/* Fails the check if the array has let the command through, and otherwise adds to the tally. */
NodeError rules_judge_intrusion(Checks *checks, enum check_id id, const Intrusion *intrusion, IntrusionTally *tally);

typedef struct FenceTally {
        unsigned n_victims;
        uint64_t longest_ms;
        IntrusionTally writes, discards; /* for CHECK_FENCE and CHECK_FENCE_DISCARD */
} FenceTally;

/* Passes CHECK_FENCE and CHECK_FENCE_DISCARD after the last fence, as far as their commands have met conflicts. */
void rules_conclude_fences(Checks *checks, const FenceTally *tally);

/* One node was fenced while it and the others wrote continuously. */
typedef struct FenceRound {
        size_t victim;
        const Observations *streams;
        const Observation *fence; /* has the streams' marks at the moment when the fence was confirmed */
        const Observation *after; /* has them after the streams have ended */
} FenceRound;

/* Judges CHECK_FENCE, CHECK_OTHERS_WRITE and CHECK_ABORT. */
NodeError rules_judge_fence(Checks *checks, const FenceRound *round);
/* Judges the trial writes of all nodes, while real writes fail on `victim` and succeed on the others. */
void rules_judge_trial(Checks *checks, const Observations *trials, size_t victim);

/*
 * Judges whether the fence of `victim` is still in place after a hold, and returns that. `tallies` are what the other
 * nodes have seen meanwhile.
 */
bool rules_judge_hold(Checks *checks, const Observations *facts, const Observations *tallies, size_t victim);

/* In a range of blocks with `mark`, `count` blocks from index `first` were discarded or zeroed. */
typedef struct Hole {
        const Observation *command, *read;
        size_t first, count, range_size;
        int64_t mark;
        const Observation *stream; /* another node's writes meanwhile, or NULL */
} Hole;

/* `id` is CHECK_DISCARD or CHECK_ZERO. */
NodeError rules_judge_hole(Checks *checks, enum check_id id, const Hole *hole);
