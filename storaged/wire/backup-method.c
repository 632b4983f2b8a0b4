/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/backup-method.h"

#include "base/message.h"

const char *const backup_methods[BACKUP_METHODS] = {
        [BACKUP_FULL] = "full",
        [BACKUP_COMPARED] = "compared",
        [BACKUP_TRACKED] = "tracked",
};

const char *const backup_reasons[BACKUP_REASONS] = {
        [REASON_NO_PARENT] = "no-parent",
        [REASON_RESIZED] = "resized",
        [REASON_OTHER_ENCRYPTION] = "other-encryption",
        [REASON_CHAIN_AT_LIMIT] = "chain-at-limit",
        [REASON_CHAIN_OUTGROWN] = "chain-outgrown",
        [REASON_CHAIN_DAMAGED] = "chain-damaged",
        [REASON_PARENT_UNREADABLE] = "parent-unreadable",
        [REASON_STOPPED] = "stopped",
        [REASON_COMPARISON_DUE] = "comparison-due",
        [REASON_EARLIER_BYPASS] = "earlier-bypass",
        [REASON_READ_ONLY] = "read-only",
        [REASON_NO_BITMAP] = "no-bitmap",
        [REASON_BITMAP_UNREADABLE] = "bitmap-unreadable",
        [REASON_BITMAP_CONTRADICTED] = "bitmap-contradicted",
        [REASON_RECORDED] = "recorded",
};

static const struct {
        enum backup_method method;
        const char *text;
} meanings[BACKUP_REASONS] = {
        [REASON_NONE] = { BACKUP_PLAIN, "" },
        [REASON_NO_PARENT] = { BACKUP_FULL, MSG(BECAUSE_NO_PARENT, "it has no earlier backup to build on") },
        [REASON_RESIZED] = { BACKUP_FULL, MSG(BECAUSE_RESIZED, "its size has changed") },
        [REASON_OTHER_ENCRYPTION] = { BACKUP_FULL, MSG(BECAUSE_OTHER_ENCRYPTION, "its encryption has changed") },
        [REASON_CHAIN_AT_LIMIT] = { BACKUP_FULL, MSG(BECAUSE_CHAIN_AT_LIMIT, "its chain has reached its limit") },
        [REASON_CHAIN_OUTGROWN] = { BACKUP_FULL,
                                    MSG(BECAUSE_CHAIN_OUTGROWN, "the increments have outgrown the last full backup") },
        [REASON_CHAIN_DAMAGED] = { BACKUP_FULL, MSG(BECAUSE_CHAIN_DAMAGED, "a backup of its chain is damaged") },
        [REASON_PARENT_UNREADABLE] = { BACKUP_FULL,
                                       MSG(BECAUSE_PARENT_UNREADABLE, "the previous backup could not be read intact") },
        [REASON_STOPPED] = { BACKUP_COMPARED, MSG(BECAUSE_STOPPED, "the guest is stopped") },
        [REASON_COMPARISON_DUE] = { BACKUP_COMPARED, MSG(BECAUSE_COMPARISON_DUE, "the regular comparison is due") },
        [REASON_EARLIER_BYPASS] = { BACKUP_COMPARED,
                                    MSG(BECAUSE_EARLIER_BYPASS, "the last backup found writes that bypassed QEMU") },
        [REASON_READ_ONLY] = { BACKUP_COMPARED,
                               MSG(BECAUSE_READ_ONLY, "it is read-only, so QEMU does not see its changes") },
        [REASON_NO_BITMAP] = { BACKUP_COMPARED, MSG(BECAUSE_NO_BITMAP, "QEMU has no record of the changes") },
        [REASON_BITMAP_UNREADABLE] = { BACKUP_COMPARED,
                                       MSG(BECAUSE_BITMAP_UNREADABLE, "QEMU's record of the changes can't be read") },
        [REASON_BITMAP_CONTRADICTED] = { BACKUP_COMPARED,
                                         MSG(BECAUSE_BITMAP_CONTRADICTED,
                                             "QEMU's record lacks a change, as after shrinking the disk") },
        [REASON_RECORDED] = { BACKUP_TRACKED, MSG(BECAUSE_RECORDED, "QEMU has recorded the changes") },
};

enum backup_method backup_reason_get_method(enum backup_reason reason)
{
        return meanings[reason].method;
}

const char *backup_reason_to_text(enum backup_reason reason)
{
        return meanings[reason].text;
}
