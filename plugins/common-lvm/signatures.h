/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds and wipes the signatures of file systems and partition tables, with libblkid. */
#include <blkid/blkid.h>
#include <stdint.h>

#include <storaged/cleanup.h>

#define SIGNATURES_ALIGNMENT 4096u

DEFINE_CLEANUP(blkid_probe, blkid_free_probe)

/*
 * Creates a probe for `bytes` at `offset` of an open device, or for the whole device if `bytes` is 0. Borrows `fd`.
 * Returns NULL on failure.
 */
blkid_probe signatures_new_probe(int fd, uint64_t offset, uint64_t bytes);
/*
 * Does to a new volume what `lvcreate -Wy -Zy` would: wipes all signatures, and zeroes the first 4 KiB. The volume has
 * `bytes` at `offset` of the device, and nothing outside that range is written. Returns -EINVAL unless both numbers are
 * multiples of SIGNATURES_ALIGNMENT.
 */
int signatures_wipe(const char *device, uint64_t offset, uint64_t bytes);
