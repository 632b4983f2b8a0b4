/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The free space that a volume group keeps for the growth of its thin disks. */
#include "common-lvm/store.h"

#define THIN_TAG "storaged-thin" /* the LV has a qcow2 image, and grows with it */

static inline bool thin_is(const VgLv *lv)
{
        return vg_has_tag(lv->tags, THIN_TAG);
}
/* The size at which a thin LV contains the full image and stops growing. For any other LV, its present size. */
uint64_t thin_limit(const Lvm *l, const VgLv *lv);
/* Returns the size of the reserve: the free bytes that only running guests and snapshot merges may use. */
uint64_t thin_reserve(const Lvm *l);
/* Returns the size that the reserve would have if the LV `name` were not thin. */
uint64_t thin_reserve_without(const Lvm *l, const char *name);
/*
 * Returns the upper limit of the space that is reserved for the growth of thin disks, whichever volumes the group has.
 */
uint64_t thin_reserve_max(const Lvm *l);
/* Returns the free bytes that guests may use. While thin snapshots exist, half of the reserve is kept for merges. */
uint64_t thin_free_for_guests(const Lvm *l);
/*
 * Fails with -ENOSPC if `bytes` more for the LV `name` would fit only by using the space that is reserved for the
 * growth of thin disks.
 */
int thin_spare_reserve(const Lvm *l, const char *name, uint64_t bytes, STORAGED_ERR);
/* Fails with -ENOSPC if a new LV would take metadata space that thin disks need for their next segments. */
int thin_spare_metadata(const Lvm *l, const char *name, STORAGED_ERR);
/* Rounds up to whole extents. */
uint64_t lvm_round_up(const Lvm *l, uint64_t bytes);
