/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Fences nodes from an NFS export by running the export hook, a server-specific program that the administrator
 * provides.
 */
#include "common/fencing.h"
#include "common-file/filestore.h"
#include "nfs/nfs-link.h"

extern const struct storaged_action nfs_fencing_actions[];

typedef int (*NfsMountFn)(FileStore *fs, const char *path, STORAGED_ERR);

/* The action `fence-try`. If libnfs can't talk to the server, the write is tried on a new mount that `mount` makes. */
int nfs_fencing_try(Link *l, FileStore *fs, NfsMountFn mount, const FencingCall *f, STORAGED_ERR);
/* Runs any fencing action other than `fence-try`. */
int nfs_fencing_act(Link *l, const FileStore *fs, const FencingCall *f, STORAGED_ERR);
