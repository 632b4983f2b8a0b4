/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Follows the symbolic links that an administrator has put in place of a storage's directory, for example to use a
 * larger disk. All other links are refused, because others may write to the storage: a container, a user, or another
 * machine.
 *
 * A link counts as the administrator's if nobody else can have created it. That means that the link and every directory
 * on the way to it belong to root (or to our own user), are writable only by their owner, and are on local file
 * systems.
 *
 * We trust the target of such a link as we trust the storage's path, because the administrator has chosen both. The
 * target is kept open, and names below the link are resolved there.
 */
#include "base/try.h"
#include "common-tree/tree-local.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>

/* Magic numbers of file systems that linux/magic.h may lack. */
#define CIFS_MAGIC 0xff534d42u
#define GFS2_MAGIC 0x01161970u

bool tree_local_is_local_fs(int fd)
{
        static const unsigned long shared[] = {
                NFS_SUPER_MAGIC,  CIFS_MAGIC,       SMB_SUPER_MAGIC, SMB2_SUPER_MAGIC,
                CEPH_SUPER_MAGIC, AFS_SUPER_MAGIC,  AFS_FS_MAGIC,    CODA_SUPER_MAGIC,
                V9FS_MAGIC,       FUSE_SUPER_MAGIC, GFS2_MAGIC,      OCFS2_SUPER_MAGIC
        };
        struct statfs s;

        if (fstatfs(fd, &s) < 0)
                return false;
        for (size_t i = 0; i < sizeof(shared) / sizeof(shared[0]); i++)
                if ((unsigned long) s.f_type == shared[i])
                        return false;
        return true;
}

static bool is_administrators(uid_t uid)
{
        return uid == 0 || uid == geteuid();
}

static bool is_private_directory(Tree *t, const char *path)
{
        AUTO(closep) int fd = tree_local_openat(t, path, O_PATH | O_DIRECTORY, 0);
        struct stat st;

        return fd >= 0 && fstat(fd, &st) == 0 && is_administrators(st.st_uid) && !(st.st_mode & (S_IWGRP | S_IWOTH)) &&
               tree_local_is_local_fs(fd);
}

/* Whether the link `path` was created by an administrator. */
static bool is_trusted(Tree *t, const char *path)
{
        char dir[TREE_PATH_MAX] = "";
        const char *name;
        AUTO(closep) int parent = tree_local_open_parent(t, path, &name);
        struct stat st;

        if (parent < 0 || fstatat(parent, name, &st, AT_SYMLINK_NOFOLLOW) < 0 || !is_administrators(st.st_uid))
                return false;
        for (const char *p = path;; p++) {
                if (!is_private_directory(t, dir))
                        return false;
                p = strchr(p, '/');
                if (!p)
                        return true;
                memcpy(dir, path, (size_t) (p - path));
                dir[p - path] = '\0';
        }
}

int tree_local_stat_target(Tree *t, const char *path, TreeAttr *ret)
{
        const char *name;
        AUTO(closep) int parent = -EBADF, fd = -EBADF;

        if (t->ops->list != tree_local_list || !is_trusted(t, path))
                return -ELOOP;
        parent = tree_local_open_parent(t, path, &name);
        if (parent < 0)
                return parent;
        fd = openat(parent, name, O_PATH | O_CLOEXEC);
        return fd < 0 ? -errno : tree_local_attr(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, ret);
}

static int follow(Tree *t, const char *path)
{
        const char *name;
        AUTO(closep) int parent = -EBADF;
        AUTO(closep) int fd = -EBADF;
        TreeAttr attr;

        if (t->ops->stat(t, path, &attr) < 0 || attr.type != TREE_LINK || !is_trusted(t, path))
                return 0;
        parent = tree_local_open_parent(t, path, &name);
        if (parent < 0)
                return 0;
        fd = openat(parent, name, O_PATH | O_DIRECTORY | O_CLOEXEC);
        return fd < 0 ? 0 : tree_local_add_link(t, path, TAKE_FD(fd));
}

int tree_local_follow(Tree *t, const char *const *dirs, size_t n)
{
        tree_local_forget_links(t);
        for (size_t i = 0; i < n; i++) {
                char part[TREE_PATH_MAX];

                if (strlen(dirs[i]) >= sizeof(part))
                        return -ENAMETOOLONG;
                for (size_t len = strcspn(dirs[i], "/"); len > 0;) {
                        memcpy(part, dirs[i], len);
                        part[len] = '\0';
                        TRY(follow(t, part));
                        if (!dirs[i][len])
                                break;
                        len += 1 + strcspn(dirs[i] + len + 1, "/");
                }
        }
        return 0;
}
