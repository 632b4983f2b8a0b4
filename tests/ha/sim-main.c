/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The program behind tests/ha/simulate. */
#include <inttypes.h>

#include "base/parse.h"
#include "sim.h"

#define SHOWN_MAX 10u

static int usage(void)
{
        fprintf(stderr, "usage: tests/ha/simulate [-v] [-m MUTANT] COUNT [FIRST-SEED]\nmutants:");
        for (int i = MUTANT_NONE + 1; i < MUTANT_MAX; i++)
                fprintf(stderr, " %s", mutant_names[i]);
        fprintf(stderr, "\n");
        return 2;
}

int main(int argc, char **argv)
{
        uint64_t count, first = 1, failed = 0, failovers = 0, moves = 0, resets = 0, kills = 0;
        int mutant = MUTANT_NONE, option;
        bool is_verbose = false;

        while ((option = getopt(argc, argv, "vm:")) != -1) {
                is_verbose |= option == 'v';
                while (option == 'm' && mutant < MUTANT_MAX && !str_eq(optarg, mutant_names[mutant]))
                        mutant++;
                if (option == '?' || mutant == MUTANT_MAX)
                        return usage();
        }
        if (optind == argc || optind + 2 < argc || parse_u64(argv[optind], &count) < 0)
                return usage();
        if (optind + 1 < argc && parse_u64(argv[optind + 1], &first) < 0)
                return usage();
        for (uint64_t i = 0; i < count; i++) {
                SimResult r = sim_run(first + i, mutant, is_verbose);

                if (r.broken && failed++ < SHOWN_MAX)
                        printf("seed %" PRIu64 ": invariant %d: %s\n", first + i, r.broken, r.complaint);
                failovers += r.failovers;
                moves += r.moves;
                resets += r.resets;
                kills += r.kills;
        }
        printf("%" PRIu64 " of %" PRIu64 " seeds failed; %" PRIu64 " failovers, %" PRIu64 " moves, %" PRIu64
               " resets, %" PRIu64 " kills of storaged\n",
               failed, count, failovers, moves, resets, kills);
        return failed > 0;
}
