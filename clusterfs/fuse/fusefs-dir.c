/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Open directories: each shows the names that existed when it was opened. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "clusterfs/fuse/fusefs-parts.h"

typedef struct DirEntry {
        uint64_t ino;
        char *name;
        mode_t type;
} DirEntry;

typedef struct DirHandle {
        VEC(DirEntry) entries;
} DirHandle;

static void dir_free(DirHandle *d)
{
        for (size_t i = 0; i < d->entries.n; i++)
                free(d->entries.items[i].name);
        VEC_DEINIT(&d->entries);
        free(d);
}

static int dir_add(DirHandle *d, uint64_t ino, const char *name, mode_t type)
{
        DirEntry e = { .ino = ino, .name = strdup(name), .type = type };

        if (!e.name)
                return -ENOMEM;
        if (VEC_PUSH(&d->entries, e) < 0) {
                free(e.name);
                return -ENOMEM;
        }
        return 0;
}

static int dir_fill(DirHandle *d, FuseFs *fs, const Node *n)
{
        int r = dir_add(d, fusefs_id(fs, n), ".", S_IFDIR);

        if (r == 0)
                r = dir_add(d, n->parent ? fusefs_id(fs, n->parent) : TREE_ROOT_INO, "..", S_IFDIR);
        for (int i = 0; r == 0 && !n->parent && i < STATUS_ITEMS; i++)
                r = dir_add(d, STATUS_INO_FIRST + (uint64_t) i, status_name((enum status_item) i),
                            status_is_link((enum status_item) i) ? S_IFLNK : S_IFREG);
        for (const Node *c = n->children; r == 0 && c; c = c->next)
                r = dir_add(d, fusefs_id(fs, c), c->name, c->type == NODE_DIR ? S_IFDIR : S_IFREG);
        for (const Draft *f = fs->drafts; r == 0 && f; f = f->next)
                if (f->ino == 0 && f->dir == fusefs_id(fs, n))
                        r = dir_add(d, f->id, f->name, S_IFREG);
        return r;
}

void fusefs_do_opendir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
        const Node *n = fusefs_node(fusefs_of(req), ino);
        DirHandle *d;
        int r = !n ? -ESTALE : n->type != NODE_DIR ? -ENOTDIR : 0;

        d = r == 0 ? calloc(1, sizeof(*d)) : NULL;
        if (d)
                r = dir_fill(d, fusefs_of(req), n);
        if (!d || r < 0) {
                if (d)
                        dir_free(d);
                (void) fuse_reply_err(req, r ? -r : ENOMEM);
                return;
        }
        fi->fh = (uint64_t) (uintptr_t) d;
        if (fuse_reply_open(req, fi) == -ENOENT)
                dir_free(d);
}

/* The directory as it was when it was opened: no name twice, none missing. */
void fusefs_do_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi)
{
        const DirHandle *d = (DirHandle *) (uintptr_t) fi->fh;
        AUTO(freep) char *buffer = malloc(size);
        size_t used = 0;

        (void) ino;
        for (size_t i = (size_t) offset; buffer && i < d->entries.n; i++) {
                const DirEntry *e = &d->entries.items[i];
                struct stat st = { .st_ino = e->ino, .st_mode = e->type };
                size_t n = fuse_add_direntry(req, buffer + used, size - used, e->name, &st, (off_t) i + 1);

                if (n > size - used)
                        break;
                used += n;
        }
        if (buffer)
                (void) fuse_reply_buf(req, buffer, used);
        else
                (void) fuse_reply_err(req, ENOMEM);
}

/* How many entries from `first` on fit into `size` bytes. */
static size_t count_fitting(fuse_req_t req, const DirHandle *d, size_t first, size_t size)
{
        size_t i, used = 0;

        for (i = first; i < d->entries.n; i++) {
                used += fuse_add_direntry_plus(req, NULL, 0, d->entries.items[i].name, NULL, 0);
                if (used > size)
                        break;
        }
        return i - first;
}

/* The same names, with current attributes. */
void fusefs_do_readdirplus(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi)
{
        FuseFs *fs = fusefs_of(req);
        const DirHandle *d = (DirHandle *) (uintptr_t) fi->fh;
        size_t first = (size_t) offset, n = count_fitting(req, d, first, size), used = 0;
        AUTO(freep) ListedEntry *listed = calloc(n + 1, sizeof(*listed));
        AUTO(freep) char *buffer = malloc(size);

        if (!buffer || !listed) {
                (void) fuse_reply_err(req, ENOMEM);
                return;
        }
        for (size_t i = 0; i < n; i++)
                listed[i].node = fusefs_named(fs, ino, d->entries.items[first + i].name);
        listed_add(fs, listed, n);
        for (size_t i = 0; i < n; i++) {
                const DirEntry *e = &d->entries.items[first + i];
                struct fuse_entry_param p = { .ino = listed[i].alias,
                                              .attr = { .st_ino = e->ino, .st_mode = e->type },
                                              .attr_timeout = LISTED_TIMEOUT,
                                              .entry_timeout = LISTED_TIMEOUT };

                if (listed[i].alias)
                        fusefs_fill_attr(fs, listed[i].node, 0, &p.attr);
                used += fuse_add_direntry_plus(req, buffer + used, size - used, e->name, &p, (off_t) (first + i + 1));
        }
        if (fuse_reply_buf(req, buffer, used) < 0)
                for (size_t i = 0; i < n; i++)
                        listed_forget(fs, listed[i].alias, 1);
}

void fusefs_do_releasedir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
        (void) ino;
        dir_free((DirHandle *) (uintptr_t) fi->fh);
        (void) fuse_reply_err(req, 0);
}

void fusefs_do_fsyncdir(fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi)
{
        (void) ino, (void) datasync, (void) fi;
        (void) fuse_reply_err(req, 0); /* what was acknowledged is stored */
}
