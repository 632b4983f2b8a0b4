/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds the storages that are on a LUN, and the storages whose volume group has only a copy or a namesake there. */
#include "core/core.h"
#include "wire/vg-record.h"

/*
 * Sets these members of each LUN in the array: "storages"; "by_name", those of them whose group has no record on this
 * node; and "lookalike_of": [{"storage", "vg", "kind": "copy" or "namesake"}]. 0 or -ENOMEM.
 */
int luns_mark_storages(const Core *c, json_object *luns);
/* The IQN or NQN that a storage connects to, borrowed; or NULL. */
const char *lun_get_target_of(const StorageConfig *s);
bool lun_is_on_target_of(json_object *lun, const StorageConfig *s);
/*
 * Compares a LUN with a group's record. Returns VG_MATCH_OWN if any physical volume on the LUN belongs to the group.
 * Pure.
 */
enum vg_match lun_judge(json_object *lun, const VgRecord *record);
/* Pure. Sets "storages" and "lookalike_of" of a row of luns_merge() from the views of its nodes. 0 or -ENOMEM. */
int lun_merge_storages(json_object *row);
