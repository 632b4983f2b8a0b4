/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Makes all I/O of this node to the volumes of a volume group fail, whatever the state of its storage. */
#include <stdbool.h>

#include <storaged/error.h>

#include "common-lvm/dm.h"

/* Called for each volume: it was cut off, or couldn't be (err->code < 0). */
typedef void (*CutOffFn)(void *userdata, const char *lv, const struct storaged_error *err);

/*
 * Uses only device-mapper, so it works when LVM and the storage don't respond. Tries all volumes and returns the first
 * error. Skips volumes that are already cut off.
 */
int cut_off(const char *vg, CutOffFn fn, void *userdata, struct storaged_error *err);
