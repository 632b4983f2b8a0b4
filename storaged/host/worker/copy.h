/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The copy engine of moves, copies, exports and imports: gives one disk the content of another, or only reads it. */
#include "host/worker/disk.h"
#include "host/worker/pace.h"

#define COPY_BLOCK (128u << 10) /* the largest cluster of our qcow2 images */

typedef enum CopyContent {
        COPY_TO_ANYTHING, /* every byte is written or zeroed */
        COPY_TO_ZEROES,
        COPY_TO_EARLIER, /* only what differs is written, so a snapshot or a linked clone takes no more space */
} CopyContent;

/* Whom a copy answers to. */
typedef struct CopyControl {
        /* Reports progress, and does not wait for the rate. Non-zero: cancelled. One thread calls it at a time. */
        int (*report)(void *handle, uint64_t done, uint64_t total);
        void *handle;
        const PaceRate *rate; /* or NULL. Holes that are skipped don't count */
} CopyControl;

/* The checksum of a disk before `offset`. */
typedef struct CopySum {
        uint64_t offset, checksum;
} CopySum;

typedef struct Copy {
        Disk *source, *target; /* target NULL: only read */
        CopyContent content;
        size_t grain; /* written or skipped as a whole; a power of two up to DISK_CHUNK */
        CopyControl control;
        uint64_t total;       /* for the progress, if the source is endless */
        const char *fault;    /* a fault point after each request; or NULL */
        bool skips_zeroes;    /* zeroes from a plain stream don't count for the rate unless they are written */
        bool wants_checksum;  /* of the source, into `sum` */
        bool wants_read_back; /* of the target, as far as that is possible while it is written */
        /* Or NULL. A bit for each COPY_BLOCK of the first `mapped` bytes: without it, the block is neither read nor
         * summed. */
        const uint8_t *changed;
        uint64_t mapped;
        CopySum sum; /* the copy begins at its offset; with a checksum, that is a multiple of COPY_BLOCK */

        /* results */
        CopySum read_back;
        uint64_t offloaded; /* bytes that the storage has copied itself */
        const Disk *failed; /* the disk that could not be read or written; NULL: something else failed */
        bool is_write_failure;
        uint64_t failed_at;
} Copy;

/*
 * Copies, and flushes the target. If the target is larger, the rest is zeroed. If a stream ends early, the copy ends
 * there without an error: look at source->size.
 */
int copy_run(Copy *c, struct storaged_error *err);
