/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the parts of the plugin share: a Ceph file system and the ways to access it. */
#include <cephfs/libcephfs.h>

#include "cephfs/cephfs-nudge.h"
#include "common-ceph/ceph-cluster.h"
#include "common-file/mountpoint.h"
#include "common-tree/tree.h"

/* --- cephfs-link.c: access without a mount, by a session of libcephfs with the metadata servers, under a watch */

typedef struct CephFs {
        CephCluster cluster;
        struct ceph_mount_info *session; /* its root is `subdir`; NULL: no session */
        char *name;                      /* of the file system; NULL: the first one of the cluster */
        char *subdir;                    /* "/" or "/a/b" */
        CephNudge nudge;                 /* speeds up slow servers */
        int slot;                        /* descriptor of the lock on the session's name, or -EBADF */
} CephFs;

/* Reads the configuration (cluster, fs-name, subdir); doesn't connect. */
int cephfs_init(CephFs *f, const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR);
/* Also ends the session, so that others needn't wait for its capabilities. */
void cephfs_deinit(CephFs *f);

/*
 * Starts a session unless there is one, and checks that a metadata server answers. -ETIMEDOUT: no answer, `err` says
 * why; -ENOENT: no such file system or subdir; -EPERM. Sets its own watch.
 */
int cephfs_check(CephFs *f, unsigned limit_ms, STORAGED_ERR);
/* Ends the session; the next check starts a new one. */
void cephfs_disconnect(CephFs *f);

/* ceph_fail() for libcephfs. */
int cephfs_fail(CephFs *f, int code, STORAGED_ERR, const char *what);

/* --- cephfs-tree.c: the storage's directory as a Tree, without a mount */

/* `f` is borrowed, must outlive the tree, and must have a session whenever the tree is used. */
int cephfs_tree_new(CephFs *f, Tree **ret);

/* --- cephfs-mount.c: mounts by the kernel's client or by ceph-fuse */

/*
 * Whether this is a mount of CephFS whose source doesn't rule out that it is this storage's. cephfs_mount_check() finds
 * out for certain.
 */
bool cephfs_mount_is_possible(const CephFs *f, const MountInfo *m);
/*
 * 0 if this storage's directory is mounted at `path`. Accesses the mount, so call it only just after a server has
 * answered; if the mount's client hangs anyway, a watch expires after `limit_ms`. -ENOTCONN: its ceph-fuse has died, or
 * the servers have evicted it. -EBUSY: something else is mounted there.
 */
int cephfs_mount_check(CephFs *f, const char *path, unsigned limit_ms, STORAGED_ERR);
/* Mounts; needs a session. `options`: additional ones of the user, or "". */
int cephfs_mount_make(CephFs *f, const char *path, bool is_fuse, const char *options, bool may_create, STORAGED_ERR);

/* --- cephfs-scan.c: lists the file systems of a cluster; needs no defined storage */

extern const struct storaged_scan cephfs_scan_schema;
/* Each row has the name, the metadata pool and the data pools. */
int cephfs_scan(const struct storaged_host *host, const struct storaged_config *args, storaged_scan_fn fn,
                void *userdata, STORAGED_ERR);
