/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the daemon knows of a storage's volume group. Its worker writes the record (plugins/common-lvm/pin.c). */
#include "core/config/config.h"
#include "core/job/duty.h"
#include "core/job/job.h"
#include "core/nodes/everywhere.h"
#include "wire/vg-record.h"

/* Waits only for a moment. *ret stays empty if there is no record, or if it can't be read. */
void group_read_record(const Core *c, const StorageConfig *s, VgRecord *ret);
/* -EBUSY if the volume, a whole LUN, has the volume group of a storage. */
int group_check_lun_is_free(const Core *c, const char *volid, struct storaged_error *err);
/* Removes the records of a storage, so that a new one of that name starts afresh. */
void job_group_forget(Job *j, const char *storage);
/* Removes the records of storages that are no longer defined. */
extern const Duty group_duty;

/* Appends the ids of the other storages on its group, if that has no locks and one of them is shared. 0 or -ENOMEM. */
int group_list_siblings(const Core *c, const StorageConfig *s, StrList *ret);
/*
 * Storages with siblings need one more lock, as each one's own lock excludes only Proxmox VE and itself. 0: this one
 * doesn't. 1: it was requested and coupled to `held`, the storage's lock, and `fn` is called unless that is released.
 */
int group_lock_acquire(Core *c, const char *storage, ClusterLock *held, uint64_t wait_usec, cluster_lock_fn fn,
                       void *userdata);
/* The same, to activate a whole LUN, which other storages may offer too. */
int group_lock_acquire_lun(Core *c, const char *storage, const char *volname, ClusterLock *held, uint64_t wait_usec,
                           cluster_lock_fn fn, void *userdata);

/*
 * Asks these nodes (NULL ends) what is active of a group. Each answer is an error, or {"active": [{"lv", "open",
 * "luns"?}]}. It needs no access to the storage, except on nodes of 0.2.0. Fails only if the job has to end.
 */
int job_group_ask_active(Job *j, const char *vg, const char *const *nodes, Answers *ret, struct storaged_error *err);
/* Whether a process or a device on that node has the volume open. */
bool group_is_open(const NodeAnswer *a, const char *lv);
