/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Read-only devices for the logical volumes of a LUN's copy. LVM can't activate these volumes, because they have the
 * names and UUIDs of the running original. wire/lun-copy.h says how the devices are named.
 */
#include "lvm/places.h"

/* Whether linear segments on the copy's LUNs make up the whole logical volume. */
bool copy_can_map(const Places *places, const VgLv *lv);
int copy_map(const Places *places, const VgLv *lv, const char *device_name, STORAGED_ERR);
/* Removes the devices whose names begin with `prefix`. Tries them all, and returns the first failure. */
int copy_unmap(const char *prefix, STORAGED_ERR);
