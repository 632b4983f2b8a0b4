/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Discards the blocks of a device from front to back, so that the array can reuse their space. */
#include <stdbool.h>
#include <stdint.h>

typedef struct Discard {
        int fd;             /* borrowed */
        uint64_t done;      /* the offset up to which the device is discarded */
        uint64_t bytes;     /* the size of the device */
        uint64_t unit;      /* the array frees only whole units of this size */
        uint64_t alignment; /* the offset of the first whole unit */
        bool is_supported;  /* false once the device has refused */
} Discard;

/* Whether the kernel sends discards to that block device. Causes no I/O. */
bool discard_is_supported(const char *device);
/* Prepares to discard a logical volume of `bytes` from `offset` on. `fd` must be open for writing. */
void discard_init(Discard *d, int fd, uint64_t offset, uint64_t bytes);
/*
 * Discards the whole units before `end`, or all the rest if `end` is the device's size. A device that does not support
 * discards is no error.
 */
int discard_up_to(Discard *d, uint64_t end);
