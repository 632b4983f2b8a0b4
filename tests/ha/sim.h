/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The HA simulator. A seed picks a cluster and several minutes of faults and commands, after which the cluster heals.
 */
#include "world.h"

typedef struct SimResult {
        int broken; /* the number of the broken invariant, or 0 */
        char complaint[256];
        unsigned failovers, moves, resets, kills;
} SimResult;

extern const char *const mutant_names[MUTANT_MAX];

SimResult sim_run(uint64_t seed, enum mutant mutant, bool is_verbose);
