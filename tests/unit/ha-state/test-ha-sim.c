/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: one-writer */
/*
 * Runs the HA simulator. The real code must pass, and each mutant (a deliberate bug) must fail. SEED=N picks other
 * random seeds.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/ha/sim.h"

#define SEEDS 200u
#define MUTANT_SEEDS_MAX 5000u

static void no_seed_breaks_an_invariant(void **state)
{
        uint64_t first = (strtoull(getenv("SEED") ?: "1", NULL, 10) - 1) * SEEDS + 1;
        SimResult sum = { 0 };

        (void) state;
        for (uint64_t seed = first; seed - first < SEEDS; seed++) {
                SimResult r = sim_run(seed, MUTANT_NONE, false);

                if (r.broken)
                        fail_msg("tests/ha/simulate -v 1 %llu: invariant %d: %s", (unsigned long long) seed, r.broken,
                                 r.complaint);
                sum.failovers += r.failovers;
                sum.moves += r.moves;
                sum.resets += r.resets;
                sum.kills += r.kills;
        }
        /*
         * Check that the runs had enough failovers, moves and resets, because a simulator in which nothing happens
         * would pass, too.
         */
        assert_true(sum.failovers > SEEDS / 2 && sum.moves > SEEDS && sum.resets > SEEDS / 10 && sum.kills > SEEDS);
}

/*
 * Returns true if the simulation with this seed detects the deliberate bug `mutant`. It does not count as a detection
 * if the cluster merely never becomes stable.
 */
static bool is_caught(uint64_t seed, enum mutant mutant)
{
        int broken = sim_run(seed, mutant, false).broken;

        return mutant >= MUTANT_ALL_FIT ? broken == 7 : broken >= 1 && broken <= 4;
}

static void each_mutant_fails_a_seed_that_the_real_code_passes(void **state)
{
        /*
         * The first random seed to try for each deliberate bug that only few seeds detect. Each of these seeds has
         * detected its bug before.
         */
        static const uint64_t hints[MUTANT_MAX] = {
                [MUTANT_NO_NUMBER] = 1609, [MUTANT_TIMERS_FIRST] = 403, [MUTANT_ALL_FIT] = 2488
        };

        (void) state;
        for (int mutant = MUTANT_NONE + 1; mutant < MUTANT_MAX; mutant++) {
                uint64_t seed = hints[mutant] ?: 1;

                while (!is_caught(seed, mutant))
                        if (++seed > MUTANT_SEEDS_MAX)
                                fail_msg("the mutant %s survives", mutant_names[mutant]);
                print_message("%s fails seed %u\n", mutant_names[mutant], (unsigned) seed);
                assert_int_equal(sim_run(seed, MUTANT_NONE, false).broken, 0);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(no_seed_breaks_an_invariant),
                cmocka_unit_test(each_mutant_fails_a_seed_that_the_real_code_passes),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
