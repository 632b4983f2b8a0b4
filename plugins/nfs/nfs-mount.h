/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The kernel's mounts of exports: which they are, with which options, and how to make one. */
#include <stdint.h>

#include "common-file/mountpoint.h"
#include "nfs/nfs-link.h"

/* The NFS version, 3 or 4; 0: not an NFS mount. */
uint32_t mount_version(const MountInfo *m);
/* Whether this is a mount of an export with that path, of any server. */
bool mount_is_of_export(const MountInfo *m, const char *export_path);
/* Whether this is a mount of this export, with the server's name or one of its known addresses. */
bool mount_is_of(const MountInfo *m, const Server *s, const char *export_path);
/*
 * Whether the mount is of our export, by comparing the root directories of the two. With NFSv4.1 and later the
 * kernel detects that two addresses belong to the same server, and then its mount table shows the first address for all
 * mounts. Has a timeout.
 */
bool same_export(Link *ours, const char *options, const MountInfo *m);
/*
 * Whether a mount lacks one of the configured options; `ret` gets the first one. Both lists are separated by commas.
 * Skips options that the kernel's table doesn't show unchanged.
 */
bool options_find_missing(const char *wanted, const char *mounted, char *ret, size_t size);
/*
 * 0 if this kernel can mount that version of NFS (0: any): it is listed in `filesystems`, or `modules_dir` has a module
 * for it, which mount(2) loads automatically. Else -EOPNOTSUPP.
 */
int mount_check_client(const char *filesystems, const char *modules_dir, uint32_t version, STORAGED_ERR);
/* -EACCES or -ENOENT if this error of mount.nfs says that the server has refused the export, else 0. Pure. */
int mount_get_refusal(const char *text);
/* Like mount_make(), but uses mount.nfs. */
int nfs_mount_make(const char *path, const char *source, const char *options, bool may_create, STORAGED_ERR);
