/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Keeps a worker's transfer within a rate that may change at any time. */
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

typedef _Atomic uint64_t PaceRate; /* bytes a second; 0: no limit */

typedef struct Pace {
        double ahead;  /* by how many bytes the transfer is ahead of the rate; the caller adds what it transfers */
        uint64_t usec; /* when `ahead` was last reduced; 0: never */
} Pace;

/* Sleeps briefly and returns true if the transfer is ahead of the rate. Returns false if the transfer may continue. */
bool pace_wait(Pace *p, uint64_t rate);

/*
 * A thread that limits the rate of a stream by relaying it. It is used for programs that read or write the stream
 * without reporting progress.
 */
typedef struct PaceRelay {
        const PaceRate *rate; /* NULL while the relay is not running */
        int from, to;
        int ours, theirs; /* a socket pair: the end for the relay's thread, and the end for the program */
        pthread_t thread;
        _Atomic bool is_ending;
        int result;
} PaceRelay;

/*
 * Starts the relay. Replaces *fd by a rate-limited descriptor that is valid until pace_relay_end(). The caller still
 * owns the original descriptor.
 */
int pace_relay_begin(PaceRelay *r, const PaceRate *rate, bool is_output, int *fd);
/* Ends the relay, which may be zeroed. With `flush`, waits until all output is sent, and returns -errno on failure. */
int pace_relay_end(PaceRelay *r, bool flush);
