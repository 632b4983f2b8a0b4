/* SPDX-License-Identifier: GPL-2.0-or-later */
/* permissions ROOT CALLER: prints the CPU time of access_may() in microseconds, one line for each round. */
#include "access/access.h"
#include "base/clock.h"

#define N_STORAGES 200
#define N_CHECKS 20000
#define N_ROUNDS 25

int main(int argc, char **argv)
{
        static Core core = { .is_passive = true };
        char ids[N_STORAGES][16];

        if (argc != 3 || paths_init(&core.paths, argv[1]) < 0)
                return 2;
        if (access_open(&core) < 0 || !access_get_users(&core))
                return 2;
        for (unsigned i = 0; i < N_STORAGES; i++)
                (void) snprintf(ids[i], sizeof(ids[i]), "st%u", i);
        for (unsigned round = 0; round < N_ROUNDS; round++) {
                uint64_t start = clock_usec(CLOCK_THREAD_CPUTIME_ID);

                for (unsigned i = 0; i < N_CHECKS; i++)
                        if (!access_may(&core, argv[2], PRIV_DATASTORE_AUDIT, "/storage", ids[i * 7 % N_STORAGES]))
                                return 1;
                (void) printf("%f\n", (double) (clock_usec(CLOCK_THREAD_CPUTIME_ID) - start) / N_CHECKS);
        }
        return 0;
}
