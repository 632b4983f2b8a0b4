/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* LVM's activation-skip flag for the disks in a shared volume group without a lock manager. See decision 0091. */
#include "base/str.h"
#include "core/job/job.h"
#include "modules/proxmox/manage.h"

/* Returns 0 if the volume group's disks may have the activation-skip flag, or else -EOPNOTSUPP with the reason. */
int job_vg_check_protectable(Job *j, const char *vg, struct storaged_error *err);
/*
 * Enables the activation-skip flag for the storage's future disks. On Proxmox VE, disks have the flag only while their
 * storage is managed.
 */
void vg_protect_new_disks(Job *j, const StorageConfig *s);
int vg_protect_clear_for_unmanage(Job *j, const char *storage, bool is_forced, struct storaged_error *err);
/*
 * Enables the activation-skip flag for the future disks of a new storage. For a removed storage, deletes the record
 * that enables the flag.
 */
void vg_protect_on_defined(Job *j, const Defining *d);
/* Returns 1 if the new disks of any storage on the volume group get the activation-skip flag, 0 if not, or an error. */
int job_vg_is_protected(Job *j, const char *vg, struct storaged_error *err);
/*
 * Appends the storage's disks that lack the activation-skip flag, except for those that a node itself was found to use.
 */
int job_vg_list_unprotected(Job *j, const char *storage, const char *vg, StrList *ret, struct storaged_error *err);
/* The hook `check_group_activation`. */
int job_vg_check_activation(Job *j, const char *storage, struct storaged_error *err);

/*
 * These functions set or clear the activation-skip flag for the volume group's existing and future disks. The job must
 * hold the locks of the group's storages. `nodes` are the nodes that use the group.
 */
int job_vg_protect(Job *j, const char *vg, const StrList *nodes, struct storaged_error *err);
int job_vg_unprotect(Job *j, const char *vg, const StrList *nodes, struct storaged_error *err);
