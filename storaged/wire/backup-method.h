/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* How an incremental backup saves a disk, and why. The reason determines the method. Pure. */

enum backup_method {
        BACKUP_PLAIN,    /* a file that stands alone, as in 0.6.0 */
        BACKUP_FULL,     /* the base of a new chain */
        BACKUP_COMPARED, /* the whole disk is compared with the previous backup */
        BACKUP_TRACKED,  /* only the blocks that QEMU's bitmap names are compared */
        BACKUP_METHODS,
};

enum backup_reason {
        REASON_NONE,

        REASON_NO_PARENT,
        REASON_RESIZED,
        REASON_OTHER_ENCRYPTION,
        REASON_CHAIN_AT_LIMIT,
        REASON_CHAIN_OUTGROWN,
        REASON_CHAIN_DAMAGED,
        REASON_PARENT_UNREADABLE,

        REASON_STOPPED,
        REASON_COMPARISON_DUE,
        REASON_EARLIER_BYPASS,
        REASON_READ_ONLY,
        REASON_NO_BITMAP,
        REASON_BITMAP_UNREADABLE,
        REASON_BITMAP_CONTRADICTED,

        REASON_RECORDED,
        BACKUP_REASONS,
};

/* The names in manifests and in the API. */
extern const char *const backup_methods[BACKUP_METHODS], *const backup_reasons[BACKUP_REASONS];

enum backup_method backup_reason_get_method(enum backup_reason reason);
/* Returns the words that follow "because". */
const char *backup_reason_to_text(enum backup_reason reason);
