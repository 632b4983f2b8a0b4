/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds the speed at which a mirror leaves the guest's writes less than twice as slow as they were. Pure. */
#include "core/move/driver.h"

#define PACE_MIN (32u << 20) /* bytes a second */

/* Zeroed at the start, but for n_disks. */
typedef struct Pace {
        size_t n_disks; /* they share the speed equally */
        MirrorProgress last;
        uint64_t last_usec, tolerated_ns;
        int64_t credit_ns; /* by how much recent writes have stayed below that, in sum */
        uint64_t speed;    /* bytes a second; 0: unlimited */
        bool is_probing;   /* the guest has not been slowed down yet */
} Pace;

/* Call it after each look at the mirror; `usec` is the time. */
void pace_update(Pace *p, const MirrorProgress *now, uint64_t usec);
