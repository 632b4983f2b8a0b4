/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads directories of the local tree with getdents64(2) into a buffer of the caller. Compared to readdir(3) this saves
 * an allocation and three system calls for each directory, which matters for storages with thousands of small ones.
 * Entries that vanish meanwhile are skipped.
 */
#include "common-tree/tree-local.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/str.h"

#define SMALL_DIR_MAX 200u /* entries */

static void attr_from_statx(const struct statx *x, TreeAttr *ret)
{
        *ret = (TreeAttr) {
                .type = S_ISREG(x->stx_mode)   ? TREE_FILE
                        : S_ISDIR(x->stx_mode) ? TREE_DIR
                        : S_ISLNK(x->stx_mode) ? TREE_LINK
                                               : TREE_OTHER,
                .mode = x->stx_mode & 07777,
                .n_links = x->stx_nlink,
                .inode = x->stx_ino,
                .dev = makedev(x->stx_dev_major, x->stx_dev_minor),
                .bytes = x->stx_size,
                .used_bytes = x->stx_blocks * 512,
                .mtime_ns = x->stx_mtime.tv_sec * 1000000000 + x->stx_mtime.tv_nsec,
                .ctime_ns = x->stx_ctime.tv_sec * 1000000000 + x->stx_ctime.tv_nsec,
        };
}

/* Renews the cached attributes. It does not ask for times, because NFS would first write back all cached data. */
static int ask_server(int dir, const char *name)
{
        const int flags = AT_STATX_FORCE_SYNC | AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT;
        struct statx x;

        return statx(dir, name, flags, STATX_MODE | STATX_NLINK, &x) < 0 && errno != ENOENT ? -errno : 0;
}

int tree_local_attr(int fd, const char *name, int flags, TreeAttr *ret)
{
        struct statx x;

        if (flags & AT_STATX_FORCE_SYNC) {
                int r = ask_server(fd, name);

                if (r < 0)
                        return r;
                flags = (flags & ~AT_STATX_FORCE_SYNC) | AT_STATX_DONT_SYNC;
        }
        if (statx(fd, name, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | flags, STATX_BASIC_STATS, &x) < 0)
                return -errno;
        attr_from_statx(&x, ret);
        return 0;
}

int tree_local_dir_open(LocalDir *d, Tree *t, int below, const char *path)
{
        int fd = tree_local_openat_below(t, below, path, O_RDONLY | O_DIRECTORY, 0);

        d->at = d->n = 0;
        d->fd = fd < 0 ? -EBADF : fd;
        d->attr_flags = tree_local_get_attr_flags(t);
        if (fd < 0)
                return fd;
        return d->attr_flags ? ask_server(fd, "") : 0;
}

void tree_local_dir_close(LocalDir *d)
{
        closep(&d->fd);
        d->fd = -EBADF;
}

/* 1; 0 at the end; -errno. */
static int dir_fill(LocalDir *d)
{
        ssize_t n;

        do
                n = getdents64(d->fd, d->buf, sizeof(d->buf));
        while (n < 0 && errno == EINTR);
        if (n < 0)
                return errno == ENOENT ? 0 : -errno; /* the directory was removed meanwhile */
        d->at = 0;
        d->n = (size_t) n;
        return n > 0;
}

int tree_local_dir_next(LocalDir *d, const char **ret_name, TreeAttr *ret_attr)
{
        for (;;) {
                const struct dirent64 *e = (const struct dirent64 *) (d->buf + d->at);
                int r;

                if (d->at >= d->n) {
                        r = dir_fill(d);
                        if (r <= 0)
                                return r;
                        continue;
                }
                d->at += e->d_reclen;
                if (e->d_name[0] == '.' && (!e->d_name[1] || strcmp(e->d_name, "..") == 0))
                        continue;
                r = ret_attr ? tree_local_attr(d->fd, e->d_name, d->attr_flags, ret_attr) : 0;
                if (r == -ENOENT)
                        continue; /* removed meanwhile */
                if (r < 0)
                        return r;
                *ret_name = e->d_name;
                return 1;
        }
}

int tree_local_list(Tree *t, const char *dir, unsigned flags, TreeEntryFn fn, void *userdata)
{
        AUTO(tree_local_dir_close) LocalDir d;
        int r = tree_local_refresh_parents(t, dir);
        int base = tree_local_base(t, &dir);

        d.fd = -EBADF;
        if (r >= 0)
                r = tree_local_dir_open(&d, t, base, dir);
        for (size_t n = 0; r >= 0; n++) {
                TreeAttr attr, *wanted = flags & TREE_NAMES_ONLY ? NULL : &attr;
                const char *name;

                if (wanted && n == SMALL_DIR_MAX) {
                        int error;

                        r = tree_local_dir_finish(&d, fn, userdata, &error);
                        return r != 0 ? r : error;
                }
                r = tree_local_dir_next(&d, &name, wanted);
                if (r <= 0)
                        break;
                r = fn(userdata, name, wanted);
                if (r != 0)
                        break;
        }
        return r;
}

/* Asks the server for each directory above `path`. Returns a descriptor of the last one. */
static int open_parent_afresh(Tree *t, const char *path)
{
        AUTO(closep) int dir = -EBADF;

        for (const char *end = path; end; end = *end ? strchr(end + 1, '/') : NULL) {
                AUTO(freep) char *above = strndup(path, (size_t) (end - path));
                int r;

                closep(&dir);
                dir = above ? tree_local_openat(t, above, O_PATH | O_DIRECTORY, 0) : -ENOMEM;
                r = dir < 0 ? dir : ask_server(dir, "");
                if (r < 0)
                        return r;
        }
        return TAKE_FD(dir);
}

int tree_local_refresh_parents(Tree *t, const char *path)
{
        AUTO(closep) int dir = -EBADF;

        if (!tree_local_get_attr_flags(t))
                return 0;
        dir = open_parent_afresh(t, path);
        return dir >= 0 || tree_is_no_directory(dir) ? 0 : dir;
}

/*
 * The NFS client trusts a name until it notices that its directory has changed. Even then, open(2) on NFSv4.1 takes
 * the file that it knows by that name; only a lookup replaces it.
 */
int tree_local_refresh(Tree *t, const char *path)
{
        AUTO(tree_local_dir_close) LocalDir d = { .fd = -EBADF };
        AUTO(closep) int dir = open_parent_afresh(t, path);
        const char *file = basename(path), *name;
        int r;

        if (dir < 0)
                return tree_is_no_directory(dir) ? 0 : dir;
        if (tree_local_is_local_fs(dir))
                return 0;
        r = ask_server(dir, file) ?: tree_local_dir_open(&d, t, dir, "");
        while (r >= 0 && (r = tree_local_dir_next(&d, &name, NULL)) > 0)
                if (str_ends_with(name, file) && !str_eq(name, file))
                        r = ask_server(dir, name);
        return r == -EACCES ? 0 : r; /* a guest can use a directory that root may not list */
}
