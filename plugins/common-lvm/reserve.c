/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Computes the space that is reserved for the growth of thin disks. Every thin disk that can still grow is included,
 * because LVM's metadata does not say which guests run on other nodes.
 */
#include "common-lvm/reserve.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/str.h"

#define RESERVE_PERCENT_MAX 5
/* the bytes of LVM metadata for the segments that one thin disk adds while it grows to a terabyte */
#define METADATA_FOR_GROWTH 8192
#define METADATA_FOR_VOLUME 1024
/* reserve at most 1/8 of the metadata area; LVM needs half for the previous version */
#define METADATA_FRACTION_MAX 8

uint64_t lvm_round_up(const Lvm *l, uint64_t bytes)
{
        return l->state.extent ? roundup(bytes, l->state.extent) : bytes;
}

uint64_t thin_limit(const Lvm *l, const VgLv *lv)
{
        const char *tag = strstr(lv->tags, LVM_SIZE_TAG);

        if (!tag || !thin_is(lv))
                return lv->bytes;
        return MAX(lv->bytes, lvm_round_up(l, lvm_qcow2_bytes(strtoull(tag + strlen(LVM_SIZE_TAG), NULL, 10))));
}

uint64_t thin_reserve_max(const Lvm *l)
{
        return l->state.bytes / 100 * RESERVE_PERCENT_MAX;
}

uint64_t thin_reserve_without(const Lvm *l, const char *name)
{
        uint64_t sum = 0;

        for (const VgLv *lv = l->state.lvs; lv && lv < l->state.lvs + l->state.n_lvs; lv++)
                if (str_skip(lv->name, "vm-") && !str_eq(lv->name, name))
                        sum += MIN(l->thin_step, thin_limit(l, lv) - lv->bytes);
        return MIN(sum, thin_reserve_max(l));
}

uint64_t thin_reserve(const Lvm *l)
{
        return thin_reserve_without(l, "");
}

uint64_t thin_free_for_guests(const Lvm *l)
{
        for (const VgLv *lv = l->state.lvs; lv && lv < l->state.lvs + l->state.n_lvs; lv++)
                if (str_skip(lv->name, "snap_") && thin_is(lv))
                        return l->state.free - MIN(l->state.free, lvm_round_up(l, thin_reserve(l) / 2));
        return l->state.free;
}

int thin_spare_reserve(const Lvm *l, const char *name, uint64_t bytes, struct storaged_error *err)
{
        uint64_t reserve = thin_reserve(l), needed = lvm_round_up(l, bytes);

        /*
         * Accept a request that leaves the reserved space free. Also pass on a request that doesn't fit at all, because
         * LVM itself refuses it.
         */
        if (needed > l->state.free || l->state.free - needed >= reserve)
                return 0;
        return error_set(err, -ENOSPC,
                         MSG(STORAGE_VOLUME_NEEDS_MIB,
                             "storage \"%s\": volume %s needs %" PRIu64 " MiB, but of the %" PRIu64
                             " MiB that are free in volume group \"%s\", %" PRIu64
                             " MiB are reserved for running guests with thin disks; free volumes, or extend the group"),
                         l->storage, name, needed >> 20, l->state.free >> 20, l->vg, MIN(reserve, l->state.free) >> 20);
}

int thin_spare_metadata(const Lvm *l, const char *name, struct storaged_error *err)
{
        uint64_t reserve = 0;

        for (const VgLv *lv = l->state.lvs; lv && lv < l->state.lvs + l->state.n_lvs; lv++)
                if (str_skip(lv->name, "vm-") && lv->bytes < thin_limit(l, lv))
                        reserve += METADATA_FOR_GROWTH;
        reserve = MIN(reserve, l->state.mda_size / METADATA_FRACTION_MAX);
        if (reserve == 0 || l->state.mda_free >= reserve + METADATA_FOR_VOLUME)
                return 0;
        return error_set(
                err, -ENOSPC,
                MSG(STORAGE_CANNOT_CREATE_VOLUME,
                    "storage \"%s\": can't create volume %s: the rest of the metadata area of volume group \"%s\" is "
                    "reserved for the growth of thin disks; remove volumes or snapshots, or use another group"),
                l->storage, name, l->vg);
}
