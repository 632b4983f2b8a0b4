/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * This node's record of the extents that its stray devices (stray.h) have mapped. A guest's data stays in those extents
 * when the device is closed or the node reboots, so the record stays until the repair.
 *
 * A row describes one device: {"lv", "uuid", "group", "ranges": [{"start", "length", "pv", "offset"}], "seqno"?}.
 * "uuid" and "group" are the UUIDs of the volume and its group, and each range is an ExtentRange. "seqno" is that of
 * the metadata, and is missing if the metadata had no such volume. "pvmove" says that pvmove has caused the row, and
 * "read-only" that the device was read-only.
 */
#include "common-lvm/extents.h"
#include "common-lvm/store.h"

bool stray_record_exists(const Lvm *l);
/* Appends a range to the row of a device. */
void stray_record_add_range(json_object *row, const ExtentRange *range);
/*
 * Adds the rows of the `open` devices to the record, and removes the rows that the metadata in `map` shows as repaired.
 * Appends the names of the other recorded volumes to `ret_closed`. `ret_moves` may be NULL, and gets
 * {LV: {"ended", "read-only"}} for the rows that pvmove has caused.
 */
int stray_record_update(const Lvm *l, const ExtentMap *map, json_object *open, StrList *ret_closed,
                        json_object *ret_moves, STORAGED_ERR);
/* Sets *ret to a new reference to the volume's row, or leaves it NULL. */
int stray_record_find(const Lvm *l, const char *name, json_object **ret, STORAGED_ERR);
/* Reads an element of a row's "ranges". The result borrows from it. */
ExtentRange stray_record_get_range(json_object *element);
/* Removes a volume's rows, or all of a damaged record. Returns -ENOENT if the record does not name the volume. */
int stray_record_dismiss(const Lvm *l, const char *name, STORAGED_ERR);
