/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds and manages the mount at a storage's path. */
#include "common-file/filestore.h"
#include "common-file/mountpoint.h"

/*
 * Returns 1 and the storage's mount in *m, or 0 if nothing is mounted. An automount only mounts on access. Set
 * `may_trigger` to allow that access after the server has answered, when it won't hang.
 */
int store_mount_find(const FileStore *fs, bool may_trigger, MountInfo *m, STORAGED_ERR);
/* After a failed activation: unmounts, and removes the mount point if we have created it. */
void store_mount_undo(FileStore *fs, bool was_there);
