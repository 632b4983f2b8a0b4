/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * This node's record of the extents that its stray devices (stray.h) have mapped. A guest's data stays in those extents
 * when the device is closed or the node reboots, so the record stays until the repair.
 *
 * A row describes one device: {"lv", "uuid", "group", "ranges": [{"start", "length", "pv", "offset"}], "seqno"?}.
 * "uuid" and "group" are the UUIDs of the volume and its group, and each range is an ExtentRange. "seqno" is that of
 * the metadata, and is missing if the metadata had no such volume.
 */
#include "common-lvm/extents.h"
#include "common-lvm/store.h"

bool stray_record_exists(const Lvm *l);
/* Appends a range to the row of a device. */
void stray_record_add_range(json_object *row, const ExtentRange *range);
/*
 * Adds the rows of the `open` devices to the record, and removes the rows that the metadata in `map` shows as repaired.
 * Appends the names of the other recorded volumes to `ret_closed`.
 */
int stray_record_update(const Lvm *l, const ExtentMap *map, json_object *open, StrList *ret_closed, STORAGED_ERR);
/* Removes a volume's rows, or all of a damaged record. Returns -ENOENT if the record does not name the volume. */
int stray_record_dismiss(const Lvm *l, const char *name, STORAGED_ERR);
