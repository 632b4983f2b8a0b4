/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Turns the counters that libvirt has for a disk into the requests of an interval. They have only the guest's own
 * requests. The kernel also counts those of a backup, and QEMU's reads of an image's metadata. Does no I/O.
 */
#include "modules/top/counters.h"

/* Times are on CLOCK_MONOTONIC. */
typedef struct GuestCounts {
        uint64_t wanted_usec; /* since when somebody has waited for figures */
        IoCounters last;      /* the latest reading */
        uint64_t last_usec;   /* its time, or 0 */
        IoCounters done;      /* the requests between the last two readings */
        uint64_t usec;        /* the time between those; 0 until there are two */
} GuestCounts;

enum guest_counts_state {
        GUEST_COUNTS_AWAITED, /* the first two readings are still to come */
        GUEST_COUNTS_CURRENT,
        GUEST_COUNTS_MISSING, /* libvirt does not answer for this guest, as when its storage hangs */
};

/* Takes a reading in the form of the helper's operation "io-counters". */
void guest_counts_advance(GuestCounts *counts, json_object *reading, uint64_t usec);
enum guest_counts_state guest_counts_get_state(const GuestCounts *counts, uint64_t usec);
