/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Tracks which LVM volume group each storage uses. The storage's worker writes the record that identifies the group
 * (plugins/common-lvm/pin.c).
 */
#include "core/config/config.h"
#include "core/job/background-task.h"
#include "core/job/job.h"
#include "core/nodes/everywhere.h"
#include "wire/vg-record.h"

/*
 * Reads the record that identifies the storage's volume group, and waits only briefly. *ret stays empty if there is no
 * readable record.
 */
void group_read_record(const Core *c, const StorageConfig *s, VgRecord *ret);
/* Returns -EBUSY if the volume is a whole LUN that contains the volume group of a storage. */
int group_check_lun_is_free(const Core *c, const char *volid, struct storaged_error *err);
/* Removes the records of which volume group a storage uses, so that a new storage of that name starts afresh. */
void job_group_forget(Job *j, const char *storage);
/* Removes the volume group records of storages that are no longer defined. */
extern const BackgroundTask group_background_task;

/* Tells whether two storages are known to be on different volume groups, by the groups' names or UUIDs. */
bool group_differs(const Core *c, const StorageConfig *a, const StorageConfig *b);
/*
 * Names the second lock that a change needs beside the storage's own. A volume group with several storages has such a
 * lock, and so does a whole LUN, which other storages may offer too. Otherwise *ret stays NULL. `volname` may be "".
 */
int group_name_lock(const Core *c, const char *storage, const char *volname, char **ret);

/*
 * Asks the nodes in the NULL-terminated list `nodes` which LVs of the group are active. Each answer is an error, or
 * {"active": [{"lv", "open", "luns"?}]}. The nodes need no access to the storage. Fails only if the job is cancelled.
 */
int job_group_ask_active(Job *j, const char *vg, const char *const *nodes, Answers *ret, struct storaged_error *err);
/* Returns whether the node's answer `a` shows that a process or a device there has the logical volume open. */
bool group_is_open(const NodeAnswer *a, const char *lv);
