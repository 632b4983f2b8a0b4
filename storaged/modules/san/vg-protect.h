/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* LVM's activation-skip flag for the disks in a shared volume group without a lock manager. See decision 0091. */
#include "base/str.h"
#include "core/job/job.h"
#include "modules/proxmox/manage.h"

/* Whether the group's disks may have the flag: 0, or -EOPNOTSUPP with the reason. */
int job_vg_check_protectable(Job *j, const char *vg, struct storaged_error *err);
/*
 * Enables the activation-skip flag for the storage's future disks. On Proxmox VE, disks have the flag only while their
 * storage is managed.
 */
void vg_protect_new_disks(Job *j, const StorageConfig *s);
int vg_protect_clear_for_unmanage(Job *j, const char *storage, bool is_forced, struct storaged_error *err);
/* Gives the flag to the future disks of a new storage, and drops the record of a removed one. */
void vg_protect_on_defined(Job *j, const Defining *d);
/* 1 if the new disks of any storage on the group get the flag, else 0; or an error. */
int job_vg_is_protected(Job *j, const char *vg, struct storaged_error *err);
/* Appends the storage's disks that lack the flag, except for those that a host was found to use. */
int job_vg_list_unprotected(Job *j, const char *storage, const char *vg, StrList *ret, struct storaged_error *err);

/*
 * Set or clear the flag for the group's existing and future disks. The job must have the locks of the group's storages.
 * `nodes` are the nodes that use the group.
 */
int job_vg_protect(Job *j, const char *vg, const StrList *nodes, struct storaged_error *err);
int job_vg_unprotect(Job *j, const char *vg, const StrList *nodes, struct storaged_error *err);
