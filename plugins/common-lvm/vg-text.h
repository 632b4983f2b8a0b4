/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads a known volume group's current metadata from its devices, which takes a few reads instead of a scan by LVM. */
#include "common-lvm/extents.h"
#include "common-lvm/vg.h"

/*
 * Returns the metadata that is committed now, or NULL if there is any doubt: a device is no longer the one in `v` or
 * can't be read, the copies of the metadata differ, or the text is damaged. *ret_mda_free is the free space in the
 * metadata areas, as LVM counts it.
 */
ExtentMap *vg_text_read(const Vg *v, uint64_t *ret_mda_free);
/*
 * Returns the report that LVM would give now, provided that only logical volumes have changed since `v` was read. The
 * caller checks that by *ret_group, the result of extent_map_describe_group(). Returns NULL if LVM has to be asked.
 */
json_object *vg_text_report(const Vg *v, char **ret_group);
