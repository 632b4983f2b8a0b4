/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/method.h"

static bool has_outgrown_base(const ManifestDisk *disk)
{
        uint64_t overlays = 0;

        for (size_t i = 1; i < disk->layers.n; i++)
                overlays += disk->layers.items[i].file_size;
        return overlays > disk->layers.items[0].file_size;
}

enum backup_reason method_choose(const ChainOptions *options, const MethodFacts *facts)
{
        const ManifestDisk *parent = facts->parent;

        if (options->length <= 1)
                return REASON_NONE;
        if (!parent || parent->layers.n == 0)
                return REASON_NO_PARENT;
        if (facts->is_chain_damaged)
                return REASON_CHAIN_DAMAGED;
        if (facts->is_encrypted != parent->is_encrypted)
                return REASON_OTHER_ENCRYPTION;
        if (parent->layers.n >= (uint64_t) options->length)
                return REASON_CHAIN_AT_LIMIT;
        if (has_outgrown_base(parent))
                return REASON_CHAIN_OUTGROWN;
        if (facts->bitmap != REASON_RECORDED)
                return facts->bitmap;
        if (parent->has_found_bypass)
                return REASON_EARLIER_BYPASS;
        return parent->n_unread + 1 >= (uint64_t) options->compare_every ? REASON_COMPARISON_DUE : REASON_RECORDED;
}
