/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The copy engine of moves, copies, exports and imports: gives one disk the content of another, or only reads it. */
#include "host/worker/checksum.h"
#include "host/worker/disk.h"
#include "host/worker/pace.h"

#define COPY_BLOCK (128u << 10) /* the smallest cluster of our thin disks */

typedef enum CopyContent {
        COPY_TO_ANYTHING, /* the target's content is unknown, so every byte is written or zeroed */
        COPY_TO_ZEROES,
        /*
         * The target holds an earlier state. Only the differences are written, so that a snapshot or a linked clone
         * takes no extra space.
         */
        COPY_TO_EARLIER,
} CopyContent;

/* The progress callback and the rate limit of a copy. */
typedef struct CopyControl {
        /* Reports progress without waiting for the rate limit. Returns non-zero to cancel. Calls never overlap. */
        int (*report)(void *handle, uint64_t done, uint64_t total);
        void *handle;
        const PaceRate *rate; /* the rate limit, or NULL; skipped holes don't count */
} CopyControl;

/* The checksum of a disk before `offset`. */
typedef struct CopySum {
        uint64_t offset, checksum;
        ChecksumKind kind;
} CopySum;

/* The blocks, of HASHED_BLOCK bytes, in which a target differed from its source. */
typedef struct CopyChanges {
        const uint8_t *expected; /* an optional map of the blocks that are known to have been written */

        /* The remaining members are results. */
        _Atomic uint64_t n_blocks;
        _Atomic uint64_t n_unexpected;
        _Atomic int64_t n_gained;                    /* by how many the blocks that are not zero have increased */
        _Atomic uint64_t old_checksum, new_checksum; /* of only those blocks */
} CopyChanges;

typedef struct Copy {
        Disk *source, *target; /* without a target, the source is only read */
        CopyContent content;
        size_t grain; /* the unit that is written or skipped as a whole; a power of two up to DISK_CHUNK */
        CopyControl control;
        uint64_t total;    /* the size to report as progress if the source is DISK_ENDLESS */
        const char *fault; /* the name of a fault injection point that follows each request, or NULL */
        /* Zeroes from a stream count towards the rate limit only if they are written to the target. */
        bool skips_zeroes;
        bool wants_checksum;  /* compute the source's checksum into `sum` */
        bool wants_read_back; /* read the target back, as far as possible while it is written */
        /*
         * An optional map (block-map.h) of the first `mapped` bytes. A block whose bit is clear is neither read nor
         * summed.
         */
        const uint8_t *changed;
        uint64_t mapped;
        size_t block; /* the size of the blocks in `changed`: HASHED_BLOCK, or 0 for COPY_BLOCK */
        /*
         * If this is set, the changed blocks are compared, too, and the differences are summed up here. It needs
         * COPY_TO_EARLIER, and HASHED_BLOCK as `grain` and `block`.
         */
        CopyChanges *changes;
        CopySum sum; /* the copy begins at sum.offset, which must be a multiple of COPY_BLOCK for a checksum */

        /* The remaining members are results, which copy_run() sets. */
        CopySum read_back;
        _Atomic uint64_t written; /* bytes that differed from the target, as far as that is known */
        uint64_t offloaded;       /* bytes that the storage has copied itself */
        uint64_t hashed;          /* bytes that the storage has hashed itself, so that they were not read */
        const Disk *failed;       /* the disk that could not be read or written; NULL: something else failed */
        bool is_write_failure;
        uint64_t failed_at;
} Copy;

/*
 * Copies, and flushes the target. If the target is larger, the rest is zeroed. If a stream ends early, the copy ends
 * there without an error: look at source->size.
 */
int copy_run(Copy *c, struct storaged_error *err);
