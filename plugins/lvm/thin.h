/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Thin layers: qcow2 images on LVs that are only as large as their data, plus some room. */
#include "common-lvm/reserve.h"
#include "lvm/lvm.h"

#define THIN_STEP_DEFAULT_MIB 1024
/* For qemu-img: the image in VG and LV without its backing file. */
#define THIN_IMAGE_ALONE                                                                                           \
        "json:{\"driver\":\"qcow2\",\"backing\":null,\"file\":{\"driver\":\"host_device\",\"filename\":\"/dev/%s/" \
        "%s\"}}"

/*
 * Like unfinished_make() for an image of `bytes`, but the LV is thin, and has only `room` bytes or its limit.
 * A new disk gets 2 * l->thin_step, an overlay l->thin_step.
 */
int thin_make(Lvm *l, const char *name, uint32_t vmid, uint64_t bytes, const char *image_of, uint64_t room,
              STORAGED_ERR);

/* For the following, the LV is active here, exclusively if it changes. Those that change it refresh l->state. */

/* Where its last cluster in use ends. Exact if nobody writes to it; else QEMU may have more in its cache. */
int thin_end(Lvm *l, const char *name, uint64_t *ret, STORAGED_ERR);
/* Extends it to `bytes`, or to its limit, without touching the reserve. Does nothing if it is not thin. */
int thin_need(Lvm *l, const char *name, uint64_t bytes, STORAGED_ERR);
/* The same for room that will come back: it may take the reserve, and makes do with `least` in a full group. */
int thin_borrow(Lvm *l, const char *name, uint64_t least, uint64_t bytes, STORAGED_ERR);
/*
 * Reduces it to the end of its image plus `spare`. The caller makes sure that nobody writes to it. Does nothing if it
 * is not thin; -EIO if the image is damaged.
 */
int thin_trim(Lvm *l, const char *name, uint64_t spare, STORAGED_ERR);
/* Only its last step, for room that nobody has written to. It leaves l->state outdated. */
int thin_reduce(Lvm *l, const char *name, uint64_t bytes, STORAGED_ERR);

/*
 * A layer of `volume` is reduced under a running guest in two steps, so that the guest does not wait for LVM. While it
 * is paused, and has written nothing beyond `written`, thin_shorten() cuts the device down to the room of a new disk.
 * thin_fit() then reduces the LV to its device. It does nothing if the device has been refreshed in between.
 */
int thin_shorten(Lvm *l, const char *volume, const char *name, uint64_t written, STORAGED_ERR);
int thin_fit(Lvm *l, const char *volume, const char *name, STORAGED_ERR);
/* Keeps those two and the extensions of an active volume apart, until the returned descriptor is closed. */
int thin_lock_size(const Lvm *l, const char *volume, bool waits, STORAGED_ERR);
