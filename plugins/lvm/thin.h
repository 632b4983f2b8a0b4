/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Thin layers: qcow2 images on LVs that are only as large as their data, plus some headroom. */
#include "common-lvm/reserve.h"
#include "lvm/lvm.h"

#define INFLATING_TAG "storaged-inflating" /* on the top layer of a disk whose inflation is unfinished */
/* A file name for qemu-img that opens an image without its backing file. The format takes the VG and the LV. */
#define THIN_IMAGE_ALONE                                                                                           \
        "json:{\"driver\":\"qcow2\",\"backing\":null,\"file\":{\"driver\":\"host_device\",\"filename\":\"/dev/%s/" \
        "%s\"}}"

/*
 * Creates a thin LV for an image whose virtual size is `bytes`, and marks it as unfinished like unfinished_make(). The
 * LV gets only `room` bytes, and no more than the full image needs. Callers pass 2 * l->thin_step for a new disk, and
 * l->thin_step for an overlay.
 */
int thin_make(Lvm *l, const char *name, uint32_t vmid, uint64_t bytes, const char *image_of, uint64_t room,
              STORAGED_ERR);

/* Tells whether the LV is thin, and no layer of a disk that is being inflated. */
bool thin_may_shrink(const Lvm *l, const VgLv *lv);
/* Fails with -EBUSY if the volume is being inflated. l->state must be current. */
int thin_refuse_inflating(const Lvm *l, const char *volume, STORAGED_ERR);

/*
 * The following functions need the LV active on this node. Those that change the LV need it exclusively, and refresh
 * l->state.
 */

/*
 * Finds where the image's last used cluster ends. The result is exact only if nobody writes to the image, because QEMU
 * caches its tables.
 */
int thin_end(Lvm *l, const char *name, uint64_t *ret, STORAGED_ERR);
/* The same with `qemu-img check`, which compares the reference counts with all tables. */
int thin_check_end(Lvm *l, const char *name, uint64_t *ret, STORAGED_ERR);
/*
 * Extends a thin LV to `bytes`, but not beyond its maximum size. It does not use the space that the group reserves for
 * running guests. Does nothing to LVs that are not thin.
 */
int thin_need(Lvm *l, const char *name, uint64_t bytes, STORAGED_ERR);
/*
 * Extends a thin LV to `bytes` for a caller that will give the space back. Unlike thin_need(), it may use the space
 * that the group reserves for running guests. If the group is full, it settles for `least` bytes.
 */
int thin_borrow(Lvm *l, const char *name, uint64_t least, uint64_t bytes, STORAGED_ERR);
/*
 * Reduces a thin LV to the end of its image plus `spare`; does nothing to other LVs. The caller makes sure that nobody
 * writes to the LV. Fails with -EIO if the image is damaged.
 */
int thin_trim(Lvm *l, const char *name, uint64_t spare, STORAGED_ERR);
/*
 * Reduces the LV to `bytes` without checking the image, for space that nobody has written to. Leaves l->state outdated.
 */
int thin_reduce(Lvm *l, const char *name, uint64_t bytes, STORAGED_ERR);

/*
 * These two functions reduce a layer of `volume` while its guest runs. There are two steps, so that the guest does not
 * have to wait for LVM.
 *
 * Call thin_shorten() while the guest is paused and has written nothing beyond the offset `written`. It shortens only
 * the device, and leaves as much headroom as a new disk has.
 *
 * thin_fit() then reduces the LV to the size of its device. It does nothing if LVM has refreshed the device in between.
 */
int thin_shorten(Lvm *l, const char *volume, const char *name, uint64_t written, STORAGED_ERR);
int thin_fit(Lvm *l, const char *volume, const char *name, STORAGED_ERR);
/*
 * Takes the lock that keeps reductions and extensions of an active volume apart. Closing the returned descriptor
 * releases it.
 */
int thin_lock_size(const Lvm *l, const char *volume, bool waits, STORAGED_ERR);
