/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Keeps libvirt's guests able to log in to the Ceph clusters of RBD storages. */
#include "core/config/config.h"
#include "core/job/background-task.h"

/*
 * Returns -EOPNOTSUPP if libvirt's guests on this node could not open the volumes of an RBD storage. Succeeds for other
 * storage types.
 */
int job_ceph_login_check(Job *j, const char *storage, struct storaged_error *err);
/*
 * Returns -EBUSY if the new definition `next` turns off the kernel's RBD client (krbd) while a libvirt guest refers to
 * one of the storage's devices.
 */
int job_ceph_login_check_change(Job *j, const StorageConfig *next, struct storaged_error *err);
/* Gives libvirt the missing Ceph secrets that a definition names, before the guest starts. */
int job_ceph_login_provide(Job *j, const char *xml, struct storaged_error *err);
/* Removes the storage's key from this node's libvirt, unless a guest needs it to start. */
int job_ceph_login_forget(Job *j, const char *storage, struct storaged_error *err);
/* Passes a storage's new key, user or monitors on to libvirt. */
extern const BackgroundTask ceph_login_background_task;
