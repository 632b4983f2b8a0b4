/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Operations that change the local tree. Those that take a name (unlink, rename, …) first open its parent directory
 * below the root, then use only the last component, which none of these calls follows. New files are created
 * exclusively, and removed again if writing their content fails.
 */
#include "common-tree/tree-local.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

/* Removes an incomplete file. */
static int fail_create(Tree *t, const char *path, int r)
{
        const char *name;
        AUTO(closep) int dir = tree_local_open_parent(t, path, &name);

        if (dir >= 0)
                (void) unlinkat(dir, name, 0);
        return r;
}

void tree_local_fill_first_block(int fd, uint64_t bytes)
{
        static const char zeroes[4096];

        /* If it fails, the image works all the same, as with qemu-img. */
        if (bytes > 0 && tree_local_is_local_fs(fd))
                (void) !pwrite(fd, zeroes, bytes < sizeof(zeroes) ? (size_t) bytes : sizeof(zeroes), 0);
}

int tree_local_create(Tree *t, const char *path, uint64_t bytes, uint32_t mode)
{
        AUTO(closep) int fd = tree_local_openat(t, path, O_WRONLY | O_CREAT | O_EXCL, mode);

        if (fd < 0)
                return fd;
        if (bytes > INT64_MAX)
                return fail_create(t, path, -EFBIG);
        if (bytes > 0 && ftruncate(fd, (off_t) bytes) < 0)
                return fail_create(t, path, -errno);
        if (fchmod(fd, mode) < 0 && !tree_forbids_chmod(-errno))
                return fail_create(t, path, -errno);
        tree_local_fill_first_block(fd, bytes);
        return 0;
}

int tree_local_truncate(Tree *t, const char *path, uint64_t bytes)
{
        AUTO(closep) int fd = tree_local_openat(t, path, O_WRONLY | O_NONBLOCK, 0);

        if (fd < 0)
                return fd;
        if (bytes > INT64_MAX)
                return -EFBIG;
        return ftruncate(fd, (off_t) bytes) < 0 || (tree_local_is_local_fs(fd) && fsync(fd) < 0) ? -errno : 0;
}

int tree_local_write(Tree *t, const char *path, const void *data, size_t n, uint32_t mode)
{
        AUTO(closep) int fd = tree_local_openat(t, path, O_WRONLY | O_CREAT | O_EXCL, mode);
        const char *p = data;

        if (fd < 0)
                return fd;
        while (n > 0) {
                ssize_t k = write(fd, p, n);

                if (k < 0 && errno == EINTR)
                        continue;
                if (k < 0)
                        return fail_create(t, path, -errno);
                p += k;
                n -= (size_t) k;
        }
        if (fsync(fd) < 0)
                return fail_create(t, path, -errno);
        return 0;
}

int tree_local_link(Tree *t, const char *from, const char *to)
{
        const char *from_name, *to_name;
        AUTO(closep) int from_fd = tree_local_open_parent(t, from, &from_name);
        AUTO(closep) int to_fd = tree_local_open_parent(t, to, &to_name);

        if (from_fd < 0 || to_fd < 0)
                return from_fd < 0 ? from_fd : to_fd;
        return linkat(from_fd, from_name, to_fd, to_name, 0) < 0 ? -errno : 0;
}

/* For file systems without RENAME_NOREPLACE (old NFS clients): adds the new name, then removes the old one. */
static int rename_by_link(int from_fd, const char *from, int to_fd, const char *to)
{
        if (linkat(from_fd, from, to_fd, to, 0) < 0)
                return -errno;
        return unlinkat(from_fd, from, 0) < 0 ? -errno : 0;
}

/*
 * A rename completes most operations, so it has to survive a power failure; on a shared file system that is left to the
 * server. An error is not returned: callers would undo their earlier steps, although the rename has happened.
 */
static void sync_directory(int dir)
{
        AUTO(closep) int fd = -EBADF;

        if (tree_local_is_local_fs(dir))
                fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd >= 0)
                (void) fsync(fd);
}

int tree_local_rename(Tree *t, const char *from, const char *to, unsigned flags)
{
        const char *from_name, *to_name;
        AUTO(closep) int from_fd = tree_local_open_parent(t, from, &from_name);
        AUTO(closep) int to_fd = tree_local_open_parent(t, to, &to_name);
        int r = 0;

        if (from_fd < 0 || to_fd < 0)
                return from_fd < 0 ? from_fd : to_fd;
        if (renameat2(from_fd, from_name, to_fd, to_name, flags & TREE_NO_REPLACE ? RENAME_NOREPLACE : 0) < 0)
                r = -errno;
        if (r == -EINVAL && (flags & TREE_NO_REPLACE))
                r = rename_by_link(from_fd, from_name, to_fd, to_name);
        if (r == 0)
                sync_directory(to_fd);
        return r;
}

int tree_local_unlink(Tree *t, const char *path)
{
        const char *name;
        AUTO(closep) int fd = tree_local_open_parent(t, path, &name);

        if (fd < 0)
                return fd;
        return unlinkat(fd, name, 0) < 0 ? -errno : 0;
}

int tree_local_mkdir(Tree *t, const char *path, uint32_t mode)
{
        const char *name;
        AUTO(closep) int fd = tree_local_open_parent(t, path, &name);

        if (fd < 0)
                return fd;
        return mkdirat(fd, name, mode) < 0 ? -errno : 0;
}

int tree_local_rmdir(Tree *t, const char *path)
{
        const char *name;
        AUTO(closep) int fd = tree_local_open_parent(t, path, &name);

        if (fd < 0)
                return fd;
        return unlinkat(fd, name, AT_REMOVEDIR) < 0 ? -errno : 0;
}

int tree_local_chmod(Tree *t, const char *path, uint32_t mode)
{
        AUTO(closep) int fd = tree_local_openat(t, path, O_RDONLY | O_NONBLOCK, 0);

        if (fd < 0)
                return fd;
        return fchmod(fd, mode) < 0 ? -errno : 0;
}

int tree_local_allocate(Tree *t, const char *path, uint64_t offset, uint64_t bytes)
{
        AUTO(closep) int fd = tree_local_openat(t, path, O_WRONLY | O_NONBLOCK, 0);

        if (fd < 0)
                return fd;
        return -posix_fallocate(fd, (off_t) offset, (off_t) bytes);
}

int tree_local_set_immutable(Tree *t, const char *path, bool on)
{
        AUTO(closep) int fd = tree_local_openat(t, path, O_RDONLY | O_NONBLOCK, 0);
        int flags = 0, wanted;

        if (fd < 0)
                return fd;
        if (ioctl(fd, FS_IOC_GETFLAGS, &flags) < 0)
                return -errno;
        wanted = on ? flags | FS_IMMUTABLE_FL : flags & ~FS_IMMUTABLE_FL;
        if (wanted == flags)
                return 0;
        return ioctl(fd, FS_IOC_SETFLAGS, &wanted) < 0 ? -errno : 0;
}
