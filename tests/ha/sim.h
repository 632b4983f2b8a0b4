/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The simulator: a seed picks a cluster, minutes of faults and commands, and then lets it heal. */
#include "world.h"

typedef struct SimResult {
        int broken; /* the invariant, or 0 */
        char complaint[256];
        unsigned failovers, moves, resets, kills;
} SimResult;

extern const char *const mutant_names[MUTANT_MAX];

SimResult sim_run(uint64_t seed, enum mutant mutant, bool is_verbose);
