/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The interface between the parts of the cephfs plugin: a Ceph file system and the ways to access it. */
#include <cephfs/libcephfs.h>

#include "cephfs/cephfs-nudge.h"
#include "common-ceph/ceph-cluster.h"
#include "common-file/mountpoint.h"
#include "common-tree/tree.h"

/* --- cephfs-link.c: access without a mount, through a libcephfs session with the metadata servers and a timeout */

/* What the key of a storage needs. */
#define CEPHFS_CAPS "mon 'allow r', mds 'allow rw', osd 'allow rw tag cephfs data=…' (`ceph fs authorize`)"

typedef struct CephFs {
        CephCluster cluster;
        struct ceph_mount_info *session; /* the session, whose root is `subdir`; NULL if disconnected */
        char *name;                      /* the file system's name; NULL for the cluster's first */
        char *subdir;                    /* "/" or "/a/b" */
        CephNudge nudge;                 /* makes the metadata servers flush their journals without delay */
        int slot;                        /* descriptor of the lock on the session's name, or -EBADF */
} CephFs;

/* Reads the configuration (cluster, fs-name, subdir); doesn't connect. */
int cephfs_init(CephFs *f, const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR);
/*
 * Frees the members of `f` and ends the session, so that other clients needn't wait for the session's CephFS
 * capabilities (its rights to cache files).
 */
void cephfs_deinit(CephFs *f);

/*
 * Starts a session if necessary, and checks that a metadata server answers. The function sets its own timeout. Returns
 * -ETIMEDOUT if no server answers (`err` says why), -ENOENT if the file system or subdir is missing, or -EPERM.
 */
int cephfs_check(CephFs *f, unsigned limit_ms, STORAGED_ERR);
/* Ends the session; the next check starts a new one. */
void cephfs_disconnect(CephFs *f);

/* Turns an error code of libcephfs into a message, as ceph_fail() does for librados. */
int cephfs_fail(CephFs *f, int code, STORAGED_ERR, const char *what);

/* --- cephfs-tree.c: the storage's directory as a Tree, without a mount */

/* Creates the Tree. `f` is borrowed, must outlive the tree, and must have a session whenever the tree is used. */
int cephfs_tree_new(CephFs *f, Tree **ret);

/* --- cephfs-mount.c: mounts by the kernel's client or by ceph-fuse */

/*
 * Returns true if `m` is a CephFS mount that could belong to this storage, judging by its source. cephfs_mount_check()
 * finds out for certain.
 */
bool cephfs_mount_is_possible(const CephFs *f, const MountInfo *m);
/*
 * Checks that this storage's directory is mounted at `path`. The check accesses the mount, so call it only just after a
 * server has answered. If the mount's client hangs anyway, a timeout expires after `limit_ms`. Returns -ENOTCONN if
 * ceph-fuse has died or the servers have evicted the client, and -EBUSY if something else is mounted there.
 */
int cephfs_mount_check(CephFs *f, const char *path, unsigned limit_ms, STORAGED_ERR);
/*
 * Mounts the storage at `path`; `f` must have a session. `options` has the user's additional mount options, or is "".
 */
int cephfs_mount_make(CephFs *f, const char *path, bool is_fuse, const char *options, bool may_create, STORAGED_ERR);

/* --- cephfs-scan.c: lists the file systems of a cluster; needs no defined storage */

extern const struct storaged_scan cephfs_scan_schema;
/* Calls `fn` for each file system, with its name, its metadata pool and its data pools. */
int cephfs_scan(const struct storaged_host *host, const struct storaged_config *args, storaged_scan_fn fn,
                void *userdata, STORAGED_ERR);
