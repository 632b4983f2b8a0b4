/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Thin disks: volumes whose devices start small, and that this node extends while its guests write (docs/thin.md). */
#include "core/job/duty.h"

/*
 * Makes the device of a volume that is active here at least that large, or as large as its full image. For writers
 * that are no guests, so it leaves the reserve alone: -ENOSPC. Does nothing to a volume that is not thin. The caller
 * must not hold the storage's lock.
 */
int job_thin_grow(Job *j, const char *volid, uint64_t bytes, struct storaged_error *err);
