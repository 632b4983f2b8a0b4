/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A directory tree of the local kernel, held by a descriptor of its root. The kernel resolves every path below that
 * descriptor without following symbolic links (openat2); if a kernel or a system call filter lacks openat2, we open one
 * component after the other with O_NOFOLLOW. So no name can lead out of the root. This file has path resolution and
 * read operations. Directories are read in tree-local-list.c and, many at once, in tree-local-many.c;
 * tree-local-change.c has the operations that change the tree.
 */
#include "common-tree/tree-local.h"

#include <fcntl.h>
#include <linux/openat2.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>

/* A directory reached by an administrator's link. */
typedef struct LocalLink {
        char *path;
        int fd;
} LocalLink;

#define LINKS_MAX 16

typedef struct LocalTree {
        Tree tree;
        int root_fd;
        LocalLink links[LINKS_MAX];
        size_t n_links;
        bool has_openat2, is_uncached;
} LocalTree;

struct TreeFile {
        int fd;
};

static LocalTree *local(Tree *t)
{
        return (LocalTree *) t;
}

static int openat2_beneath(int root_fd, const char *path, int flags, uint32_t mode)
{
        struct open_how how = {
                .flags = (uint64_t) (uint32_t) flags,
                .mode = flags & (O_CREAT | (O_TMPFILE & ~O_DIRECTORY)) ? mode : 0,
                .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_MAGICLINKS,
        };
        long fd;

        do
                fd = syscall(SYS_openat2, root_fd, path, &how, sizeof(how));
        while (fd < 0 && (errno == EINTR || errno == EAGAIN));
        return fd < 0 ? -errno : (int) fd;
}

/* Without openat2: one component after the other. */
static int walk_beneath(int root_fd, const char *path, int flags, uint32_t mode)
{
        AUTO(closep) int at = -EBADF;
        char part[TREE_NAME_MAX];
        int fd;

        for (;;) {
                size_t n = strcspn(path, "/");

                if (n >= sizeof(part))
                        return -ENAMETOOLONG;
                memcpy(part, path, n);
                part[n] = '\0';
                if (strcmp(part, "..") == 0)
                        return -EXDEV;
                path += n;
                path += strspn(path, "/");
                if (!*path)
                        break;
                fd = openat(at < 0 ? root_fd : at, part, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
                if (fd < 0)
                        return -errno;
                closep(&at);
                at = fd;
        }
        fd = openat(at < 0 ? root_fd : at, part, flags | O_NOFOLLOW, mode);
        return fd < 0 ? -errno : fd;
}

int tree_local_base(Tree *t, const char **path)
{
        const LocalTree *l = local(t);
        int fd = l->root_fd;
        size_t best = 0;

        for (size_t i = 0; i < l->n_links; i++) {
                size_t n = strlen(l->links[i].path);

                if (n <= best || strncmp(*path, l->links[i].path, n) != 0 || ((*path)[n] && (*path)[n] != '/'))
                        continue;
                best = n;
                fd = l->links[i].fd;
        }
        *path += best;
        *path += best > 0 && **path == '/';
        return fd;
}

int tree_local_add_link(Tree *t, const char *path, int fd)
{
        LocalTree *l = local(t);
        char *copy = l->n_links < LINKS_MAX ? strdup(path) : NULL;

        if (!copy) {
                closep(&fd);
                return l->n_links < LINKS_MAX ? -ENOMEM : -EMLINK;
        }
        l->links[l->n_links++] = (LocalLink) { .path = copy, .fd = fd };
        return 0;
}

void tree_local_forget_links(Tree *t)
{
        LocalTree *l = local(t);

        while (l->n_links > 0) {
                LocalLink *link = &l->links[--l->n_links];

                closep(&link->fd);
                free(link->path);
        }
}

int tree_local_openat(Tree *t, const char *path, int flags, uint32_t mode)
{
        int base = tree_local_base(t, &path);

        return tree_local_openat_below(t, base, path, flags, mode);
}

int tree_local_openat_below(Tree *t, int fd, const char *path, int flags, uint32_t mode)
{
        if (!*path)
                path = ".";
        flags |= O_CLOEXEC;
        return local(t)->has_openat2 ? openat2_beneath(fd, path, flags, mode) : walk_beneath(fd, path, flags, mode);
}

int tree_local_open_parent(Tree *t, const char *path, const char **ret_name)
{
        const char *slash = strrchr(path, '/');
        const char *name = slash ? slash + 1 : path;
        char dir[TREE_PATH_MAX];
        size_t n = slash ? (size_t) (slash - path) : 0;
        int fd;

        if (!*name || strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
                return -EINVAL;
        if (n >= sizeof(dir))
                return -ENAMETOOLONG;
        memcpy(dir, path, n);
        dir[n] = '\0';
        fd = tree_local_openat(t, dir, O_PATH | O_DIRECTORY, 0);
        if (fd >= 0)
                *ret_name = name;
        return fd;
}

void tree_local_set_uncached(Tree *t, bool is_uncached)
{
        local(t)->is_uncached = is_uncached;
}

int tree_local_get_attr_flags(Tree *t)
{
        return local(t)->is_uncached ? AT_STATX_FORCE_SYNC : 0;
}

static int local_stat(Tree *t, const char *path, TreeAttr *ret)
{
        const char *name, *rest = path;
        AUTO(closep) int fd = -EBADF;
        int base, r = tree_local_refresh_parents(t, path);

        if (r < 0)
                return r;
        base = tree_local_base(t, &rest);
        if (!*rest)
                return tree_local_attr(base, "", AT_EMPTY_PATH, ret);
        fd = tree_local_open_parent(t, path, &name);
        return fd < 0 ? fd : tree_local_attr(fd, name, tree_local_get_attr_flags(t), ret);
}

static int local_open(Tree *t, const char *path, TreeFile **ret)
{
        AUTO(freep) TreeFile *f = malloc(sizeof(*f));
        AUTO(closep) int fd = -EBADF;
        struct statx x;
        int r = f ? tree_local_refresh_parents(t, path) : -ENOMEM;

        if (r < 0)
                return r;
        /* O_NONBLOCK: opening a FIFO must not block */
        fd = tree_local_openat(t, path, O_RDONLY | O_NONBLOCK | O_NOCTTY, 0);
        if (fd < 0)
                return fd;
        if (statx(fd, "", AT_EMPTY_PATH, STATX_TYPE, &x) < 0)
                return -errno;
        if (!S_ISREG(x.stx_mode))
                return S_ISDIR(x.stx_mode) ? -EISDIR : -EINVAL;
        f->fd = TAKE_FD(fd);
        *ret = TAKE(f);
        return 0;
}

static ssize_t local_pread(Tree *t, TreeFile *f, void *buf, size_t n, uint64_t offset)
{
        size_t done = 0;

        (void) t;
        while (done < n) {
                ssize_t k = pread(f->fd, (char *) buf + done, n - done, (off_t) (offset + done));

                if (k < 0 && errno == EINTR)
                        continue;
                if (k < 0)
                        return -errno;
                if (k == 0)
                        break;
                done += (size_t) k;
        }
        return (ssize_t) done;
}

static void local_close(Tree *t, TreeFile *f)
{
        (void) t;
        if (f)
                closep(&f->fd);
        free(f);
}

TreeSpace tree_local_space_of(const struct statvfs *v)
{
        return (TreeSpace) {
                .total_bytes = (uint64_t) v->f_blocks * v->f_frsize,
                .avail_bytes = (uint64_t) v->f_bavail * v->f_frsize,
                .used_bytes = (uint64_t) (v->f_blocks - v->f_bfree) * v->f_frsize,
        };
}

static int local_space(Tree *t, TreeSpace *ret)
{
        struct statvfs v;

        if (fstatvfs(local(t)->root_fd, &v) < 0)
                return -errno;
        *ret = tree_local_space_of(&v);
        return 0;
}

static void local_free(Tree *t)
{
        tree_local_forget_links(t);
        closep(&local(t)->root_fd);
        free(t);
}

static const TreeOps local_ops = {
        .free = local_free,
        .list = tree_local_list,
        .stat = local_stat,
        .open = local_open,
        .pread = local_pread,
        .close = local_close,
        .create = tree_local_create,
        .truncate = tree_local_truncate,
        .write = tree_local_write,
        .link = tree_local_link,
        .rename = tree_local_rename,
        .unlink = tree_local_unlink,
        .mkdir = tree_local_mkdir,
        .rmdir = tree_local_rmdir,
        .chmod = tree_local_chmod,
        .space = local_space,
        .list_many = tree_local_list_many,
        .allocate = tree_local_allocate,
        .set_immutable = tree_local_set_immutable,
};

int tree_local_new(const char *root, Tree **ret)
{
        LocalTree *l = calloc(1, sizeof(*l));
        int probe;

        if (!l)
                return -ENOMEM;
        l->tree.ops = &local_ops;
        l->root_fd = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (l->root_fd < 0) {
                free(l);
                return -errno;
        }
        probe = openat2_beneath(l->root_fd, ".", O_PATH | O_DIRECTORY | O_CLOEXEC, 0);
        l->has_openat2 = probe >= 0;
        closep(&probe);
        *ret = &l->tree;
        return 0;
}
