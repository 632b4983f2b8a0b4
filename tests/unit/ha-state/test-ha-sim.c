/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The simulator of high availability: the real code passes it, and each mutant fails it. SEED=N picks other seeds. */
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

/* Whether the seed exposes the mutant. A cluster that merely does not come to rest does not count. */
static bool is_caught(uint64_t seed, enum mutant mutant)
{
        int broken = sim_run(seed, mutant, false).broken;

        return mutant >= MUTANT_ALL_FIT ? broken == 7 : broken >= 1 && broken <= 4;
}

static void each_mutant_fails_a_seed_that_the_real_code_passes(void **state)
{
        /* Few seeds catch these mutants, so the search begins at a seed that once did. */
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
