/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * witness NAME DISK ADDRESS PORT: a test guest that keeps incrementing a counter on its disk. It reports to the host
 * ten times a second, even while its disk hangs or fails. Errors of the disk go to stderr.
 *
 * A report is "NAME NODE COPY FOUND ACKNOWLEDGED FOREIGN". FOUND is the counter's value when this instance of the guest
 * started. ACKNOWLEDGED is the last value that it has written. FOREIGN counts how often it has read back a different
 * value.
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#define BLOCK 4096
#define PAUSE_USEC 100000

static _Alignas(BLOCK) unsigned long block[BLOCK / sizeof(long)];
static atomic_ulong acknowledged, foreign;
static int disk;

static void *count(void *unused)
{
        for (unsigned long tried = acknowledged;; (void) usleep(PAUSE_USEC)) {
                if (pread(disk, block, BLOCK, 0) != BLOCK) {
                        perror("read");
                        continue;
                }
                foreign += block[0] != acknowledged && block[0] != tried;
                block[0] = tried = acknowledged + 1;
                if (pwrite(disk, block, BLOCK, 0) == BLOCK)
                        acknowledged = tried;
                else
                        perror("write");
        }
        return unused;
}

int main(int argc, char **argv)
{
        struct sockaddr_in host = { .sin_family = AF_INET };
        int out = socket(AF_INET, SOCK_DGRAM, 0);
        char node[64] = "", report[256];
        unsigned long found;
        unsigned copy = 0;
        pthread_t thread;
        bool has_read;

        if (argc != 5 || inet_pton(AF_INET, argv[3], &host.sin_addr) != 1)
                return 2;
        host.sin_port = htons((uint16_t) strtoul(argv[4], NULL, 10));
        disk = open(argv[2], O_RDWR | O_DIRECT | O_DSYNC);
        has_read = disk >= 0 && pread(disk, block, BLOCK, 0) == BLOCK;
        if (!has_read || gethostname(node, sizeof(node) - 1) < 0 || getrandom(&copy, sizeof(copy), 0) < 0) {
                perror(argv[2]);
                return 1;
        }
        acknowledged = found = block[0];
        if (pthread_create(&thread, NULL, count, NULL) != 0)
                return 1;
        for (;; (void) usleep(PAUSE_USEC)) {
                int n = snprintf(report, sizeof(report), "%.64s %s %u %lu %lu %lu", argv[1], node, copy, found,
                                 (unsigned long) acknowledged, (unsigned long) foreign);

                (void) sendto(out, report, (size_t) n, 0, (struct sockaddr *) &host, sizeof(host));
        }
}
