/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "dir/separate-mount.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <mntent.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "base/alloc.h"
#include "base/str.h"
#include "base/try.h"

/* A mount point is the root of a mount (since kernel 5.8), or on another device than its parent. */
int path_is_mount_point(const char *path)
{
        char parent[PATH_MAX];
        struct statx x, up;
        int n;

        if (statx(AT_FDCWD, path, 0, STATX_TYPE, &x) < 0)
                return -errno;
        if (x.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT)
                return !!(x.stx_attributes & STATX_ATTR_MOUNT_ROOT);
        n = snprintf(parent, sizeof(parent), "%s/..", path);
        if (n < 0 || (size_t) n >= sizeof(parent))
                return -ENAMETOOLONG;
        if (statx(AT_FDCWD, parent, 0, STATX_TYPE, &up) < 0)
                return -errno;
        return x.stx_dev_major != up.stx_dev_major || x.stx_dev_minor != up.stx_dev_minor;
}

static void cut_last_part(char *path)
{
        char *slash = strrchr(path, '/');

        slash[slash == path] = '\0';
}

void path_shorten_to_existing(char *path)
{
        struct stat st;

        while (path[1] && lstat(path, &st) < 0 && errno == ENOENT)
                cut_last_part(path);
}

static int find_mount_point(const char *path, char ret[static PATH_MAX])
{
        char existing[PATH_MAX];

        if (path[0] != '/' || snprintf(existing, sizeof(existing), "%s", path) >= (int) sizeof(existing))
                return -EINVAL;
        path_shorten_to_existing(existing);
        if (!realpath(existing, ret))
                return -errno;
        while (ret[1] && TRY(path_is_mount_point(ret)) == 0)
                cut_last_part(ret);
        return 0;
}

/* Whether nodes can share the file system. FUSE has a single number, so only a probe file can tell there. */
static bool is_network_file_system(const char *path)
{
        enum { GFS2_MAGIC = 0x01161970, LUSTRE_MAGIC = 0x0bd00bd0, GPFS_MAGIC = 0x47504653, BEEGFS_MAGIC = 0x19830326 };
        static const uint32_t magics[] = { NFS_SUPER_MAGIC,  CIFS_SUPER_MAGIC,  SMB2_SUPER_MAGIC,
                                           CEPH_SUPER_MAGIC, OCFS2_SUPER_MAGIC, GFS2_MAGIC,
                                           LUSTRE_MAGIC,     GPFS_MAGIC,        BEEGFS_MAGIC };
        struct statfs fs;

        if (statfs(path, &fs) < 0)
                return false;
        for (size_t i = 0; i < sizeof(magics) / sizeof(magics[0]); i++)
                if ((uint32_t) fs.f_type == magics[i])
                        return true;
        return false;
}

int separate_mount_find(const char *root, const char *path, SeparateMount *ret)
{
        /* A node does not boot without these, and another node may have them on its root file system. */
        static const char *const of_system[] = { "/", "/usr", "/var", "/var/lib", "/var/tmp", "/tmp", "/run", NULL };
        char of_root[PATH_MAX];

        TRY(find_mount_point(path, ret->point));
        TRY(find_mount_point(root[0] ? root : "/", of_root));
        for (const char *const *system = of_system; *system; system++)
                if (str_eq(ret->point, *system))
                        return 0;
        if (str_eq(ret->point, of_root))
                return 0;
        ret->is_network = is_network_file_system(ret->point);
        return 1;
}

static bool is_mounted_at_boot(const char *root, const char *path)
{
        AUTO(freep) char *fstab = xasprintf("%s/etc/fstab", root);
        const char *below_root = str_skip(path, root);
        FILE *f = below_root ? setmntent(fstab, "re") : NULL;
        struct mntent entry;
        char line[PATH_MAX];
        bool is_found = false;

        if (!f)
                return false;
        while (!is_found && getmntent_r(f, &entry, line, sizeof(line))) {
                const char *rest = str_skip(entry.mnt_dir, below_root);

                is_found = rest && rest[strspn(rest, "/")] == '\0' && !hasmntopt(&entry, MNTOPT_NOAUTO);
        }
        (void) endmntent(f);
        return is_found;
}

bool separate_mount_is_missing(const char *root, const char *path)
{
        const int r = path_is_mount_point(path);

        return (r == 0 || r == -ENOENT) && is_mounted_at_boot(root, path);
}
