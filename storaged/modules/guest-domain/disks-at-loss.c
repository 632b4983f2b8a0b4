/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-domain/disks-at-loss.h"

#include "base/alloc.h"
#include "wire/domain-xml.h"

static void begin(HaDisksAtLoss *d, uint64_t lost_s, const Guest *g, const DomainDisks *present)
{
        strlist_deinit(&d->images);
        strlist_deinit(&d->slots);
        strlist_deinit(&d->detached);
        d->lost_s = lost_s;
        if (lost_s == 0)
                return;
        VEC_EACH (disk, &present->all)
                strlist_append(&d->images, disk->image);
        /* Unlike `present`, the guest also lists its read-only and shareable disks. */
        GUEST_EACH_DISK_REF (disk, g)
                if (!strlist_has(&d->slots, disk->slot))
                        strlist_append(&d->slots, disk->slot);
}

static void note_removal(HaDisksAtLoss *d, const DomainDisk *disk)
{
        StrList kept = STRLIST_INIT;

        VEC_EACH (slot, &d->slots)
                if (!str_eq(*slot, disk->slot))
                        strlist_append(&kept, *slot);
        strlist_deinit(&d->slots);
        d->slots = kept;
        if (strlist_has(&d->images, disk->image) && !strlist_has(&d->detached, disk->image))
                strlist_append(&d->detached, disk->image);
}

void disks_at_loss_update(HaDisksAtLoss *d, uint64_t lost_s, const Guest *g, const char *before, const char *now)
{
        AUTO(domain_disks_deinit) DomainDisks old = { 0 }, present = { 0 };

        alloc_check(domain_xml_read_disks(before ?: now, &old) >= 0 && domain_xml_read_disks(now, &present) >= 0);
        if (lost_s != d->lost_s) {
                begin(d, lost_s, g, &present);
                return;
        }
        VEC_EACH (disk, &old.all)
                if (!domain_disks_find(&present, disk->slot))
                        note_removal(d, disk);
}
