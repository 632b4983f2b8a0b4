/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The stamped blocks of the test area (wire/lun-test-area.h). Errors are those of disk.h. */
#include "lvm/lun-test/disk.h"

#define STAMP_ID_SIZE 17 /* a test's id has 16 hexadecimal digits */

/* Some blocks of the test area, as one path shows them. */
typedef struct Blocks {
        const Disk *disk;
        const DiskPath *path;
        const char *test; /* the test's id */
        uint32_t first, n;
} Blocks;

int stamp_write(const Blocks *b, int64_t mark);
/* Sets ret[i] to the mark of each block, or to LUN_TEST_MARK_ZEROES or LUN_TEST_MARK_FOREIGN. */
int stamp_read(const Blocks *b, int64_t *ret);
/* Sends DISK_ZERO, DISK_ZERO_UNMAP or DISK_DISCARD for the blocks. */
int stamp_destroy(const Blocks *b, enum disk_command_type type);
/* Overwrites those of the blocks with zeroes that have this test's stamp, and nothing else but zeroes. */
int stamp_erase(const Blocks *b);
/* Flushes the array's cache. An array without a cache may lack the command. */
int stamp_flush(const Blocks *b);
