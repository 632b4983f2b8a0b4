/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The program behind tests/ha/scenario. */
#include <stdio.h>
#include <string.h>

#include "play.h"

int main(int argc, char **argv)
{
        bool is_verbose = argc > 1 && strcmp(argv[1], "-v") == 0;
        int status = 0;

        if (argc <= 1 + is_verbose) {
                fprintf(stderr, "usage: tests/ha/scenario [-v] FILE...\n");
                return 2;
        }
        for (int i = 1 + is_verbose; i < argc; i++) {
                char why[512];
                int r = play_file(argv[i], is_verbose, why, sizeof(why));

                const char *failure = r > 0 ? "FAIL" : "ERROR";

                printf("%-5s %s%s%s\n", r == 0 ? "ok" : failure, argv[i], r ? ": " : "", why);
                if (r < 0)
                        status = 2;
                else if (status == 0)
                        status = r;
        }
        return status;
}
