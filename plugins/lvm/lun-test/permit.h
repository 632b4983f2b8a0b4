/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A node changes the LUN only while it has the test's permit, a file in /run/storaged/lun-test. Revoking the permit
 * waits for the workers that use it. So no worker of an interrupted test can write after the clean-up.
 */
#include <stdbool.h>
#include <stdint.h>

#include <storaged/plugin.h>

typedef struct Permit {
        char *path;
        int fd;
} Permit;

#define PERMIT_INIT (Permit){ .fd = -1 }

/* What the node has seen while the test was held. The permit's file keeps it between two calls. */
typedef struct WriteTally {
        uint64_t n_written, n_refused;
        uint64_t longest_ms; /* the longest time that a write took, with its repetitions on other paths */
} WriteTally;

int permit_grant(const struct storaged_host *host, const char *test, STORAGED_ERR);
/* Waits until no worker uses the permit any more, and removes it. Without a permit, *ret is zeroed. */
int permit_revoke(const struct storaged_host *host, const char *test, WriteTally *ret, STORAGED_ERR);

/* Starts using the permit. Returns -ENOKEY if this node has none. */
int permit_open(Permit *p, const struct storaged_host *host, const char *test, STORAGED_ERR);
void permit_close(Permit *p);
/* Whether nobody has begun to revoke the permit. */
bool permit_is_valid(const Permit *p);
WriteTally permit_read_tally(const Permit *p);
int permit_write_tally(const Permit *p, const WriteTally *tally, STORAGED_ERR);
