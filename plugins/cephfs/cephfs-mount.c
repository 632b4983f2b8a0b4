/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Mounts with one of two clients. The kernel's client is mounted by libmount without a helper: it gets the addresses
 * and the name of a key in the kernel's keyring. ceph-fuse is a daemon; under systemd it runs in its own scope, so that
 * the mount survives a restart of storaged.
 *
 * To find out which file system is mounted, we compare the cluster's id and the inode of the root directory. Texts in
 * the mount table are unreliable, because the same file system may be mounted with other addresses or names. But with
 * FUSE every root has the same inode, so our ceph-fuse puts the directory's name into the mount table.
 */
#include "base/message.h"
#include "cephfs/cephfs.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "common-ceph/ceph-kernel.h"
#include "common-ceph/ceph-login.h"
#include "common-file/fuse-client.h"
#include "base/str.h"

#define MOUNT_TIMEOUT_S 10
#define FUSE_SOURCE "ceph-fuse#"
#define FUSE_ROOT_INODE 1u /* the root's inode of every FUSE mount */

/* The source of our ceph-fuse in the mount table. */
static void fuse_source(const CephFs *f, char *ret, size_t size)
{
        (void) snprintf(ret, size, FUSE_SOURCE "%s%s", f->name ? f->name : "", f->subdir);
}

bool cephfs_mount_is_possible(const CephFs *f, const MountInfo *m)
{
        char ours[512];

        fuse_source(f, ours, sizeof(ours));
        if (strncmp(m->source, FUSE_SOURCE, strlen(FUSE_SOURCE)) == 0 && strcmp(m->source, ours) != 0)
                return false;
        return strcmp(m->type, "ceph") == 0 || strncmp(m->type, "fuse.ceph", strlen("fuse.ceph")) == 0;
}

int cephfs_mount_check(CephFs *f, const char *path, unsigned limit_ms, STORAGED_ERR)
{
        char ours[40] = "", theirs[40] = "";
        struct ceph_statx want;
        struct stat st;
        int r;

        CEPH_WATCH(&f->cluster.watch, limit_ms,
                   ACTION_MSG(TO_READ_MOUNT_CLIENT_MAY_HANG, "read the mount on %.100s, whose client may hang"), path);
        r = ceph_statx(f->session, "/", &want, CEPH_STATX_INO, AT_SYMLINK_NOFOLLOW);
        if (r < 0)
                return cephfs_fail(f, r, err, ACTION_MSG(TO_READ_ROOT_FS, "read the root of the file system"));
        if (lstat(path, &st) < 0)
                return error_set(err,
                                 errno == EIO || errno == EACCES || errno == ESHUTDOWN || errno == ESTALE ? -ENOTCONN
                                                                                                          : -errno,
                                 "storage '%s': " MSG(MOUNT_NOT_ANSWER, "the mount on '%s' does not answer: %s"),
                                 f->cluster.storage, path, strerror(errno));
        if (st.st_nlink == 0)
                return error_set(err, -ENOTCONN,
                                 "storage '%s': " MSG(MOUNT_STALE_DIRECTORY_REMOVED,
                                                      "the mount on '%s' is stale: its directory was removed"),
                                 f->cluster.storage, path);
        (void) rados_cluster_fsid(f->cluster.rados, ours, sizeof(ours));
        if (getxattr(path, "ceph.cluster_fsid", theirs, sizeof(theirs) - 1) < 0)
                theirs[0] = '\0'; /* not supported by older clients */
        if ((st.st_ino == want.stx_ino || st.st_ino == FUSE_ROOT_INODE) && (!theirs[0] || strcmp(ours, theirs) == 0))
                return 0;
        return error_set_param(
                err, -EBUSY, "path",
                "storage '%s': " MSG(ANOTHER_CEPHFS_DIRECTORY_MOUNTED,
                                     "another CephFS directory is mounted on '%s' (cluster %s, inode %llu; expected "
                                     "cluster %s, inode %llu): unmount it, or choose another path"),
                f->cluster.storage, path, theirs[0] ? theirs : "?", (unsigned long long) st.st_ino, ours,
                (unsigned long long) want.stx_ino);
}

/* --- the kernel's client */

typedef struct CephPlan {
        MountPlan plan;
        CephFs *fs;
        const char *options, *mode;
} CephPlan;

static int mount_by_kernel(const MountPlan *plan, const char *path, STORAGED_ERR)
{
        const CephPlan *p = (const CephPlan *) plan;
        AUTO(strbuf_deinit) StrBuf options = STRBUF_INIT;
        CephFs *f = p->fs;
        int r = ceph_kernel_give_key(&f->cluster, &options, err);

        if (r < 0)
                return r;
        strbuf_addf(&options, ",mount_timeout=%d%s%s%s%s%s", MOUNT_TIMEOUT_S, p->mode, f->name ? ",mds_namespace=" : "",
                    f->name ?: "", *p->options ? "," : "", p->options);
        if (strbuf_error(&options) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return mount_with_libmount(path, plan, "ceph", options.data, err);
}

static int make_by_kernel(CephFs *f, const char *path, const char *options, bool may_create, STORAGED_ERR)
{
        CephPlan p = { .plan.mount = mount_by_kernel, .fs = f, .options = options };
        AUTO(freep) char *source = NULL;
        AUTO(strbuf_deinit) StrBuf monitors = STRBUF_INIT;
        int r = ceph_kernel_load(&f->cluster, "ceph", err);

        if (r >= 0)
                r = ceph_kernel_monitors(&f->cluster, options, &monitors, &p.mode, err);
        if (r < 0)
                return r;
        r = str_printf(&source, "%s:%s", monitors.data, f->subdir);
        if (r < 0)
                return error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        p.plan.source = source;
        return mount_make(path, &p.plan, may_create, err);
}

/* --- ceph-fuse */

#define ARGS_MAX 40

typedef struct Args {
        const char *v[ARGS_MAX];
        size_t n;
} Args;

static void add(Args *a, const char *key, const char *value)
{
        if (!value || a->n + 3 > ARGS_MAX)
                return;
        a->v[a->n++] = key;
        if (*value)
                a->v[a->n++] = value;
}

static int mount_by_fuse(const MountPlan *plan, const char *path, STORAGED_ERR)
{
        const CephPlan *p = (const CephPlan *) plan;
        const CephCluster *c = &p->fs->cluster;
        const CephLogin login = ceph_login_get(c, CEPH_FOR_STORAGED);
        Args a = { .n = 0 };
        char options[1024];
        size_t n;

        (void) snprintf(options, sizeof(options), "subtype=ceph,fsname=");
        fuse_source(p->fs, options + strlen(options), sizeof(options) - strlen(options));
        n = strlen(options);
        if (*p->options)
                (void) snprintf(options + n, sizeof(options) - n, ",%s", p->options);
        add(&a, "ceph-fuse", path);
        add(&a, "--id", login.user);
        add(&a, "-c", login.conf ? login.conf : "/dev/null"); /* /etc/ceph may describe another cluster */
        add(&a, "-m", login.monhost);
        add(&a, str_eq(login.key_option, "keyfile") ? "--keyfile" : "--keyring", login.key_file);
        add(&a, "--auth_client_required", login.auth);
        add(&a, "--client_fs", p->fs->name);
        add(&a, "-r", p->fs->subdir);
        add(&a, "--client_mount_timeout", "5");
        add(&a, "--log-file=", "");
        add(&a, "--admin-socket=", "");
        add(&a, "-o", options);
        return fuse_client_start(c->host, &(FuseClient) { "cephfs", c->storage, "ceph-fuse", a.v, path }, err);
}

static int make_by_fuse(CephFs *f, const char *path, const char *options, bool may_create, STORAGED_ERR)
{
        const CephPlan p = { .plan = { .source = "ceph-fuse", .mount = mount_by_fuse }, .fs = f, .options = options };

        return mount_make(path, &p.plan, may_create, err);
}

int cephfs_mount_make(CephFs *f, const char *path, bool is_fuse, const char *options, bool may_create, STORAGED_ERR)
{
        return (is_fuse ? make_by_fuse : make_by_kernel)(f, path, options, may_create, err);
}
