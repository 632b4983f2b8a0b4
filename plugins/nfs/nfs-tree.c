/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An export that is not mounted, as a Tree: libnfs lists it and reads from it, with timeouts. The tree has no operation
 * that changes a file, because nfs_reach() refuses changes without the mount.
 *
 * Links are never followed: libnfs would resolve them on the client, so each path is checked for links first
 * (common-tree/tree-remote.h).
 */
#include "nfs/nfs-link.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <nfsc/libnfs-raw-nfs.h>

#include "base/str.h"
#include "common-tree/tree-remote.h"
#include "nfs/nfs-wait.h"

typedef struct NfsTree {
        Tree tree;
        Link *link;
        RemoteWay way;
} NfsTree;

static int begin_lstat(struct nfs_context *nfs, const LinkArgs *args, nfs_cb cb, void *userdata)
{
        return nfs_lstat64_async(nfs, args->path, cb, userdata);
}

static TreeAttr attr_of(const struct nfs_stat_64 *st)
{
        return (TreeAttr) {
                .type = remote_type(st->nfs_mode),
                .mode = (uint32_t) (st->nfs_mode & 07777),
                .n_links = (uint32_t) st->nfs_nlink,
                .inode = st->nfs_ino,
                .dev = st->nfs_dev,
                .bytes = st->nfs_size,
                .used_bytes = st->nfs_used,
                .mtime_ns = remote_ns(st->nfs_mtime, st->nfs_mtime_nsec),
                .ctime_ns = remote_ns(st->nfs_ctime, st->nfs_ctime_nsec),
        };
}

static int take_attr(struct nfs_context *nfs, int status, void *data, void *out)
{
        (void) nfs;
        *(TreeAttr *) out = attr_of(data);
        return status;
}

static int lstat_absolute(void *userdata, const char *abs, TreeAttr *ret)
{
        const LinkArgs args = { .path = abs };
        NfsTree *t = userdata;

        return link_call(t->link, begin_lstat, &args, take_attr, ret);
}

static int begin_opendir(struct nfs_context *nfs, const LinkArgs *args, nfs_cb cb, void *userdata)
{
        return nfs_opendir_async(nfs, args->path, cb, userdata);
}

static int add_entry(RemoteList *l, const struct nfsdirent *e)
{
        static const uint32_t types[] = { [NF3REG] = TREE_FILE, [NF3DIR] = TREE_DIR, [NF3LNK] = TREE_LINK };
        uint32_t type = e->type < sizeof(types) / sizeof(types[0]) ? types[e->type] : 0;
        const TreeAttr attr = {
                .type = type ? type : TREE_OTHER,
                .mode = e->mode & 07777,
                .n_links = e->nlink,
                .inode = e->inode,
                .bytes = e->size,
                .used_bytes = e->used,
                .mtime_ns = remote_ns((uint64_t) e->mtime.tv_sec, e->mtime_nsec),
                .ctime_ns = remote_ns((uint64_t) e->ctime.tv_sec, e->ctime_nsec),
        };

        return remote_list_add(l, e->name, &attr);
}

static int take_entries(struct nfs_context *nfs, int status, void *data, void *out)
{
        struct nfsdir *dir = data;
        struct nfsdirent *e;
        int r = status;

        while (r >= 0 && (e = nfs_readdir(nfs, dir)))
                r = add_entry(out, e);
        nfs_closedir(nfs, dir);
        return r;
}

static void free_stats(LinkStat *stats, size_t n)
{
        for (size_t i = 0; i < n; i++)
                free(stats[i].path);
        free(stats);
}

/* Reads the attributes of each entry; if it is gone meanwhile, n_links is 0. */
static int stat_entries(NfsTree *t, const char *abs, RemoteList *l)
{
        LinkStat *stats = calloc(l->n ? l->n : 1, sizeof(*stats));
        int r = 0;

        if (!stats)
                return -ENOMEM;
        for (size_t i = 0; r == 0 && i < l->n; i++)
                r = str_printf(&stats[i].path, "%s/%s", abs[1] ? abs : "", l->items[i].name);
        if (r == 0)
                r = link_stat_many(t->link, stats, l->n);
        for (size_t i = 0; r == 0 && i < l->n; i++)
                l->items[i].attr = stats[i].status == 0
                                           ? attr_of(&stats[i].st)
                                           : (TreeAttr) { .type = TREE_OTHER, .n_links = stats[i].status != -ENOENT };
        free_stats(stats, l->n);
        return r;
}

static int nfs_tree_list(Tree *tree, const char *dir, unsigned flags, TreeEntryFn fn, void *userdata)
{
        NfsTree *t = (NfsTree *) tree;
        AUTO(remote_list_deinit) RemoteList list = { 0 };
        char abs[TREE_PATH_MAX];
        const LinkArgs args = { .path = abs };
        bool is_incomplete;
        int r;

        r = remote_way(&t->way, dir, true, abs);
        if (r < 0)
                return r;
        /* Read everything first: `fn` may use this tree, which may reconnect. */
        r = link_call(t->link, begin_opendir, &args, take_entries, &list);
        /* With NFSv4, libnfs 4.0.0 doesn't set the inode of an entry, so the attributes must be read. */
        is_incomplete = t->link->version == 4 && !(flags & TREE_NAMES_ONLY);
        if (r >= 0 && is_incomplete)
                r = stat_entries(t, abs, &list);
        for (size_t i = 0; r >= 0 && i < list.n; i++) {
                if (is_incomplete && list.items[i].attr.n_links == 0)
                        continue;
                r = fn(userdata, list.items[i].name, flags & TREE_NAMES_ONLY ? NULL : &list.items[i].attr);
                if (r != 0)
                        return r;
        }
        return r < 0 ? r : 0;
}

static int nfs_tree_stat(Tree *tree, const char *path, TreeAttr *ret)
{
        NfsTree *t = (NfsTree *) tree;
        char abs[TREE_PATH_MAX];
        TreeAttr attr;
        int r;

        r = remote_way(&t->way, path, false, abs);
        if (r < 0)
                return r;
        r = lstat_absolute(t, abs, &attr);
        if (r < 0)
                return r;
        *ret = attr;
        return 0;
}

static int check_regular(uint32_t type)
{
        return type == TREE_FILE ? 0 : type == TREE_LINK ? -ELOOP : type == TREE_DIR ? -EISDIR : -EINVAL;
}

/* An open file is only its path. */
static int nfs_tree_open(Tree *tree, const char *path, TreeFile **ret)
{
        NfsTree *t = (NfsTree *) tree;
        char abs[TREE_PATH_MAX];
        TreeAttr attr;
        int r;

        r = remote_way(&t->way, path, false, abs);
        if (r < 0)
                return r;
        r = lstat_absolute(t, abs, &attr);
        if (r == 0)
                r = check_regular(attr.type);
        if (r < 0)
                return r;
        *ret = (TreeFile *) strdup(abs);
        return *ret ? 0 : -ENOMEM;
}

static ssize_t nfs_tree_pread(Tree *tree, TreeFile *file, void *buf, size_t n, uint64_t offset)
{
        size_t done = 0;

        while (done < n) {
                size_t k = n - done > 65536 ? 65536 : n - done;
                int r = link_read(((NfsTree *) tree)->link, (const char *) file, (char *) buf + done, (uint32_t) k,
                                  offset + done);

                if (r < 0)
                        return r;
                if (r == 0)
                        break;
                done += (size_t) r;
        }
        return (ssize_t) done;
}

static void nfs_tree_close(Tree *tree, TreeFile *file)
{
        (void) tree;
        free(file);
}

static int begin_statvfs(struct nfs_context *nfs, const LinkArgs *args, nfs_cb cb, void *userdata)
{
        return nfs_statvfs_async(nfs, args->path, cb, userdata);
}

static int take_space(struct nfs_context *nfs, int status, void *data, void *out)
{
        const struct statvfs *v = data;
        uint64_t unit = v->f_frsize ? v->f_frsize : v->f_bsize;

        (void) nfs;
        *(TreeSpace *) out = (TreeSpace) {
                .total_bytes = v->f_blocks * unit,
                .avail_bytes = v->f_bavail * unit,
                .used_bytes = (v->f_blocks - v->f_bfree) * unit,
        };
        return status;
}

static int nfs_tree_space(Tree *tree, TreeSpace *ret)
{
        NfsTree *t = (NfsTree *) tree;
        const LinkArgs args = { .path = "/" };
        TreeSpace space;
        int r;

        r = link_call(t->link, begin_statvfs, &args, take_space, &space);
        if (r < 0)
                return r;
        *ret = space;
        return 0;
}

static void nfs_tree_free(Tree *tree)
{
        free(tree);
}

static const TreeOps nfs_tree_ops = {
        .free = nfs_tree_free,
        .list = nfs_tree_list,
        .stat = nfs_tree_stat,
        .open = nfs_tree_open,
        .pread = nfs_tree_pread,
        .close = nfs_tree_close,
        .space = nfs_tree_space,
};

int nfs_tree_new(Link *link, Tree **ret)
{
        NfsTree *t = calloc(1, sizeof(*t));

        if (!t)
                return -ENOMEM;
        t->tree.ops = &nfs_tree_ops;
        t->link = link;
        t->way = (RemoteWay) { .lstat = lstat_absolute, .userdata = t };
        *ret = &t->tree;
        return 0;
}
