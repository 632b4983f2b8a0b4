/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Zeroes a whole device, in steps that are short enough for the other users of its LUN. */
#include <stdint.h>

#define ZERO_STEP_MIN (UINT64_C(1) << 20)

typedef struct Zeroing {
        int fd;            /* borrowed; open for reading and writing, with O_DIRECT */
        uint64_t bytes;    /* the device's size */
        uint64_t step_max; /* the most bytes in one request */
        /* Called after each step. Returns non-zero to cancel. */
        int (*progress)(void *handle, uint64_t done, uint64_t total);
        void *handle;
} Zeroing;

/* Returns the size of the next step, after one of `step` bytes has taken `usec`. Does no I/O. */
uint64_t zero_choose_step(uint64_t step, uint64_t usec, uint64_t step_max);
/*
 * Zeroes and flushes the device. Returns -ECANCELED, -EILSEQ if the device confirms zeroes and still has data, or the
 * error of a request.
 */
int zero_device(const Zeroing *z);
