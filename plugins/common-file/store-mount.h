/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The mount at the path of a storage. */
#include "common-file/filestore.h"
#include "common-file/mountpoint.h"

/*
 * An automount only mounts on access. `may_trigger`: the server has answered, so accessing it won't hang. Returns 1 and
 * the mount in *m; 0: nothing is mounted.
 */
int store_mount_find(const FileStore *fs, bool may_trigger, MountInfo *m, STORAGED_ERR);
/* After a failed activation: unmounts, and removes the mount point if we have created it. */
void store_mount_undo(FileStore *fs, bool was_there);
