/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds the storages that are on a LUN. Also finds those that only seem to be, because the LUN has a copy of their
 * volume group, or another group of the same name.
 */
#include "core/core.h"
#include "wire/vg-record.h"

/*
 * Sets these members of each LUN in the array: "storages"; "by_name", those of them whose group has no record on this
 * node; and "lookalike_of": [{"storage", "vg", "kind": "copy" or "namesake"}]. 0 or -ENOMEM.
 */
int luns_mark_storages(const Core *c, json_object *luns);
/*
 * Finds the LUNs that were empty when this node last read them, but are now recorded in a volume group, and appends a
 * disk of each. The kernel sends no event when another node creates or extends a group.
 */
void luns_list_outdated(const Core *c, json_object *luns, StrList *ret_disks);
/* The IQN or NQN that a storage connects to, borrowed; or NULL. */
const char *lun_get_target_of(const StorageConfig *s);
bool lun_is_on_target_of(json_object *lun, const StorageConfig *s);
/*
 * Compares a LUN with a group's record. Returns VG_MATCH_OWN if any physical volume on the LUN belongs to the group.
 * Pure.
 */
enum vg_match lun_judge(json_object *lun, const VgRecord *record);
/*
 * Combines what each node reports about a LUN into the members "storages" and "lookalike_of" of `row`, which comes from
 * luns_merge(). Does no I/O. Returns 0 or -ENOMEM.
 */
int lun_merge_storages(json_object *row);
/* Returns a new array with the UUIDs of the LUN's physical volumes that are in a group of that name. */
json_object *lun_list_pvs(json_object *lun, const char *vg);
