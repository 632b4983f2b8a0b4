/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Open files: each handle reads the version it opened, and publishes what was written when it is flushed. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "clusterfs/fuse/caller.h"
#include "clusterfs/fuse/fusefs-parts.h"

static void open_virtual(fuse_req_t req, FuseFs *fs, enum status_item item, struct fuse_file_info *fi)
{
        AUTO(content_unrefp) Content *c = NULL;
        StrBuf b = STRBUF_INIT;
        Handle *h = NULL;

        if ((fi->flags & O_ACCMODE) != O_RDONLY && item != STATUS_DEBUG) {
                (void) fuse_reply_err(req, EACCES);
                return;
        }
        status_show(fs->status, fs->engine, item, &b);
        c = strbuf_error(&b) < 0 ? NULL : content_new(b.len);
        if (c && b.len)
                memcpy(c->data, b.data, b.len);
        strbuf_deinit(&b);
        if (c)
                h = handle_new(STATUS_INO_FIRST + (uint64_t) item, c, fuse_req_ctx(req)->pid);
        if (h)
                fusefs_reply_open(req, fs, h, fi, NULL);
        else
                (void) fuse_reply_err(req, ENOMEM);
}

/* Without a round of ordering: see fusefs-behind.c. */
static bool may_open_at_once(const FuseFs *fs, int flags)
{
        if ((flags & O_TRUNC) || (flags & O_ACCMODE) == O_RDONLY || engine_is_local(fs->engine))
                return true;
        return (flags & O_ACCMODE) == O_WRONLY;
}

bool fusefs_is_writing(int flags)
{
        return (flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC);
}

/*
 * A reader gets the file that it looked up, even if that has been removed since. A writer is sent back to look up its
 * successor while the kernel still allows it.
 */
static Content *content_to_open(FuseFs *fs, pid_t pid, uint64_t id, bool writes)
{
        const Node *n = fusefs_node(fs, id);
        const Walk *w = n ? NULL : walk_to(fs, pid, id);
        struct stat st;

        if (n)
                return n->content;
        return w && (!writes || w->is_retry) ? walk_recall(fs, w, &st) : NULL;
}

/* 0: the request has been answered, or will be. */
static int open_file(fuse_req_t req, FuseFs *fs, uint64_t id, struct fuse_file_info *fi)
{
        AUTO(handle_unrefp) Handle *h = NULL;
        bool writes = fusefs_is_writing(fi->flags);
        AUTO(content_unrefp) Content *content = content_ref(content_to_open(fs, fuse_req_ctx(req)->pid, id, writes));
        int r = !content ? -ESTALE : writes ? engine_can_write(fs->engine) : 0;

        if (r < 0)
                return r;
        if (!may_open_at_once(fs, fi->flags)) {
                behind_open(req, id, content, fi);
                return 0;
        }
        h = handle_new(id, content, fuse_req_ctx(req)->pid);
        if (!h)
                return -ENOMEM;
        h->is_append = (fi->flags & O_APPEND) != 0;
        if (fi->flags & O_TRUNC)
                fusefs_set_truncated(h);
        r = writes ? behind_note_name(fs, h) : 0;
        if (r == 0)
                fusefs_reply_open(req, fs, TAKE(h), fi, NULL);
        return r;
}

void fusefs_do_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
        uint64_t id = listed_is_alias(ino) ? listed_use(req, ino, true) : ino;
        int item = status_of_ino(id), r;

        if (item >= 0) {
                open_virtual(req, fusefs_of(req), (enum status_item) item, fi);
                return;
        }
        r = id ? open_file(req, fusefs_of(req), id, fi) : -ESTALE;
        if (r == -ESTALE && !may_open_at_once(fusefs_of(req), fi->flags))
                behind_refuse(req, ino);
        else if (r < 0)
                walk_reply_error(req, ino, r);
}

void fusefs_do_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi)
{
        const uint8_t *data = NULL;
        size_t n = handle_read((Handle *) (uintptr_t) fi->fh, (uint64_t) offset, size, &data);

        (void) ino;
        (void) fuse_reply_buf(req, (const char *) data, n);
}

static size_t published_size(FuseFs *fs, const Handle *h)
{
        const Node *n = behind_node(fs, h);

        return n && n->content ? n->content->size : 0;
}

/*
 * A full tree must be reported by write(), because many programs, shells among them, ignore the result of close(). The
 * space counts as used for what others on this node have written and not published yet.
 */
int fusefs_check_room(FuseFs *fs, const Handle *h, uint64_t offset, size_t len)
{
        const Tree *t = fusefs_tree(fs);
        uint64_t growth = handle_growth(h, offset, len, published_size(fs, h)), bytes = t->bytes + growth;

        for (const Handle *o = fs->handles; o; o = o->next)
                if (o != h && handle_is_ahead(o) && !o->error)
                        bytes += handle_growth(o, 0, 0, published_size(fs, o));
        return growth > 0 && bytes > t->max_bytes ? -ENOSPC : 0;
}

static int write_file(FuseFs *fs, Handle *h, const char *data, size_t size, uint64_t offset)
{
        int r = h->error;

        if (r == 0)
                r = engine_can_write(fs->engine);
        if (r == 0)
                r = engine_can_store(fs->engine);
        if (r == 0)
                r = offset + size > OP_FILE_MAX ? -EFBIG : fusefs_check_room(fs, h, offset, size);
        if (r == 0)
                r = handle_write(h, offset, data, size);
        return r < 0 ? handle_refuse(h, r) : 0;
}

void fusefs_do_write(fuse_req_t req, fuse_ino_t ino, const char *data, size_t size, off_t offset,
                     struct fuse_file_info *fi)
{
        FuseFs *fs = fusefs_of(req);
        Handle *h = (Handle *) (uintptr_t) fi->fh;
        int item = status_of_ino(ino), r;

        if (item >= 0)
                r = status_write(fs->status, (enum status_item) item, data, size);
        else
                r = write_file(fs, h, data, size, (uint64_t) offset);
        if (r == 0 && item < 0 && fi->flags & O_DSYNC) /* O_SYNC includes this bit */
                fusefs_publish(fs, req, h, size);
        else
                fusefs_reply_published(req, r, size);
}

void fusefs_reply_published(fuse_req_t req, int result, size_t written)
{
        if (!req)
                return;
        if (result < 0 || written == 0)
                (void) fuse_reply_err(req, -result);
        else
                (void) fuse_reply_write(req, written);
}

static int address(FuseFs *fs, const Handle *h, const Draft *d, Op *op)
{
        const Node *n = d ? fusefs_node(fs, d->dir) : behind_node(fs, h);

        if (!d && h->name)
                return behind_address(fs, h, n, op);
        if (!n) /* The file went with the tree it was in: the data is lost, an error. If it was removed while open,
                   nobody needs the data. */
                return d || h->generation != fusefs_tree(fs)->generation ? -ESTALE : 0;
        op->ino = n->ino;
        if (d) { /* created with its content */
                op->type = OP_PUT;
                op->flags = 0;
                op->name = d->name;
                op->name_len = strlen(d->name);
        }
        return 1;
}

void fusefs_publish(FuseFs *fs, fuse_req_t req, Handle *h, size_t written)
{
        const Draft *d = draft_find(fs, h->ino);
        StrBuf buffer = STRBUF_INIT;
        Request *q;
        Op op = { 0 };
        int r = h->error;

        if (d && d->ino)
                d = NULL;
        if (d || (h->is_put && h->name && !h->is_tail))
                handle_make_whole(h);
        if (r == 0)
                r = handle_publish(h, fusefs_now(), &buffer, &op);
        if (r == 0 && op.type != 0)
                r = address(fs, h, d, &op);
        if (r <= 0) {
                fusefs_reply_published(req, r, written);
                strbuf_deinit(&buffer);
                return;
        }
        q = calloc(1, sizeof(*q));
        if (q) {
                q->fs = fs;
                q->req = req;
                q->reply = REPLY_FLUSH;
                q->ino = h->ino;
                q->size = written;
                q->handle = handle_ref(h);
                h->n_under_way++;
                request_submit(q, &op);
        } else {
                h->error = -ENOMEM;
                fusefs_reply_published(req, -ENOMEM, written);
        }
        strbuf_deinit(&buffer);
}

/*
 * The kernel flushes whenever any descriptor is closed, even one that a forked child closes by exec() while its parent
 * is still writing. The file is not complete while the process that opened it has it open, unless that process closes
 * the descriptor itself. In that case, a shell's spare descriptor is recognised because nothing has been written yet.
 */
static bool is_for_later(const Handle *h, pid_t pid, uint64_t ino)
{
        if (!caller_is_same(h->pid, pid))
                return caller_has_open(h->pid, ino, true);
        return h->is_truncated && !h->is_dirty && caller_has_open(pid, ino, true);
}

void fusefs_do_flush(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
        Handle *h = (Handle *) (uintptr_t) fi->fh;

        (void) ino;
        if (handle_has_changes(h) && is_for_later(h, fuse_req_ctx(req)->pid, h->ino))
                (void) fuse_reply_err(req, 0);
        else
                fusefs_publish(fusefs_of(req), req, h, 0);
}

void fusefs_do_fsync(fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi)
{
        (void) ino, (void) datasync;
        fusefs_publish(fusefs_of(req), req, (Handle *) (uintptr_t) fi->fh, 0);
}

void fusefs_do_release(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
        FuseFs *fs = fusefs_of(req);
        Handle *h = (Handle *) (uintptr_t) fi->fh;
        uint64_t id;

        (void) ino;
        if (!h->is_refused)
                fusefs_publish(fs, NULL, h, 0);
        for (Handle **at = &fs->handles; *at; at = &(*at)->next)
                if (*at == h) {
                        *at = h->next;
                        break;
                }
        id = h->ino;
        (void) handle_unref(h);
        draft_release(fs, id);
        (void) fuse_reply_err(req, 0);
}
