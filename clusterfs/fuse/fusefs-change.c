/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Changes by name: each becomes an Op, and the request waits for the engine's answer. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/fence.h"
#include "base/lock-break.h"
#include "clusterfs/fuse/fusefs-parts.h"

#define CREATES_MAX 8u

static void fusefs_add_handle(FuseFs *fs, Handle *h)
{
        h->next = fs->handles;
        fs->handles = h;
        h->generation = fusefs_tree(fs)->generation;
}

static void request_free(Request *q)
{
        (void) handle_unref(q->handle);
        (void) content_unref(q->content);
        free(q->name);
        free(q);
}

Request *request_new(fuse_req_t req, enum reply reply)
{
        Request *q = calloc(1, sizeof(*q));

        if (!q) {
                (void) fuse_reply_err(req, ENOMEM);
                return NULL;
        }
        q->fs = fusefs_of(req);
        q->req = req;
        q->reply = reply;
        return q;
}

void fusefs_set_truncated(Handle *h)
{
        Content *empty = content_new(0);

        if (!empty)
                return;
        (void) content_unref(h->base);
        h->base = empty;
        h->is_replace = h->is_truncated = true;
}

void fusefs_reply_open(fuse_req_t req, FuseFs *fs, Handle *h, struct fuse_file_info *fi,
                       const struct fuse_entry_param *e)
{
        const Node *n = behind_node(fs, h);
        int r;

        fi->fh = (uint64_t) (uintptr_t) h;
        fi->direct_io = 1;
        fi->keep_cache = 0;
        fi->noflush = !fusefs_is_writing(fi->flags);
        if (n && fusefs_is_writing(fi->flags)) /* its writer will see another size than everybody else */
                listed_invalidate(fs, n->ino);
        walk_end(e && h->pid != 0 ? walk_of(fs, h->pid) : walk_to(fs, h->pid, h->ino));
        fusefs_add_handle(fs, h);
        r = e ? fuse_reply_create(req, e, fi) : fuse_reply_open(req, fi);
        if (r == -ENOENT) { /* the caller was interrupted: no release() will follow */
                fs->handles = h->next;
                (void) handle_unref(h);
        }
}

/*
 * O_CREAT must not fail because somebody removed the file before the answer. True: `q` was submitted again. EEXIST
 * without a file also means that the VMID is taken, hence the limit.
 */
static bool create_again(Request *q, int result)
{
        const Node *dir = fusefs_node(q->fs, q->parent);
        Op op = { .type = OP_CREATE, .name = q->name, .name_len = strlen(q->name) };
        bool would_open = result == 0 || (result == -EEXIST && !(q->fi.flags & O_EXCL) && ++q->n_creates < CREATES_MAX);

        if (!would_open || !dir || fusefs_named(q->fs, q->parent, q->name))
                return false;
        op.ino = dir->ino;
        request_submit(q, &op);
        return true;
}

/* The result of O_CREAT: the new file, or the one that someone else created first. */
static void reply_create(Request *q, int result)
{
        FuseFs *fs = q->fs;
        bool made = result == 0;
        const Node *dir = fusefs_node(fs, q->parent), *n;
        struct fuse_entry_param e;
        Handle *h;

        n = dir ? tree_lookup(fusefs_tree(fs), dir, q->name, strlen(q->name)) : NULL;
        if (result == -EEXIST && n && !(q->fi.flags & O_EXCL))
                result = 0; /* if no node has that name, the VMID is taken */
        if (result == 0 && !n)
                result = -ENOENT;
        if (result == 0 && n->type != NODE_FILE)
                result = -EISDIR;
        if (result < 0) {
                (void) fuse_reply_err(q->req, -result);
                return;
        }
        h = handle_new(fusefs_id(fs, n), n->content, fuse_req_ctx(q->req)->pid);
        if (!h) {
                (void) fuse_reply_err(q->req, ENOMEM);
                return;
        }
        h->is_append = (q->fi.flags & O_APPEND) != 0;
        if (!made && (q->fi.flags & O_TRUNC))
                fusefs_set_truncated(h);
        h->is_replace = h->is_replace || (made && !h->is_append);
        fusefs_fill_entry(fs, n, h->pid, &e);
        fusefs_reply_open(q->req, fs, h, &q->fi, &e);
}

static void reply_entry(Request *q, uint64_t ino)
{
        const Node *n = tree_find(fusefs_tree(q->fs), ino);
        struct fuse_entry_param e;

        if (!n) {
                (void) fuse_reply_err(q->req, ENOENT);
                return;
        }
        fusefs_fill_entry(q->fs, n, 0, &e);
        (void) fuse_reply_entry(q->req, &e);
}

/* The file was a draft when its name was looked up; this is the file that exists now. */
static void reply_draft(Request *q, int result)
{
        FuseFs *fs = q->fs;
        const Node *dir = fusefs_node(fs, q->parent), *n;
        struct fuse_entry_param e;

        n = dir && q->name ? tree_lookup(fusefs_tree(fs), dir, q->name, strlen(q->name)) : NULL;
        if (!n) {
                (void) fuse_reply_err(q->req, result < 0 && result != -EEXIST ? -result : ENOENT);
                return;
        }
        draft_is_made(fs, q->ino, n);
        if (n->type == NODE_FILE)
                walk_found(fs, fuse_req_ctx(q->req)->pid, n);
        fusefs_fill_entry(fs, n, 0, &e);
        (void) fuse_reply_entry(q->req, &e);
}

/* `ino` is the successor of the file that the kernel asked about, if that was replaced. */
static void reply_attr(Request *q, uint64_t ino)
{
        const Node *n = tree_find(fusefs_tree(q->fs), ino);
        /* For a file that was changed by its name and has been removed since: the change did succeed. */
        struct stat st = { .st_mode = S_IFREG | 0600, .st_size = (off_t) q->size };

        if (fusefs_attr(q->fs, n ? fusefs_id(q->fs, n) : q->ino, fuse_req_ctx(q->req)->pid, &st) < 0 && !q->name) {
                walk_reply_error(q->req, q->ino, -ESTALE);
                return;
        }
        st.st_ino = q->ino;
        (void) fuse_reply_attr(q->req, &st, 0);
}

static void on_published(Request *q, int result, uint64_t ino)
{
        FuseFs *fs = q->fs;
        Handle *h = q->handle;
        const Node *n;

        h->n_under_way--;
        if ((result == -ESTALE || result == -ENOENT) && behind_again(fs, h)) {
                fusefs_publish(fs, q->req, h, q->size);
                return;
        }
        if (result == 0) {
                draft_is_made(fs, q->ino, tree_find(fusefs_tree(fs), ino));
                behind_published(h, tree_find(fusefs_tree(fs), ino));
        }
        n = behind_node(fs, h);
        if (result < 0)
                handle_not_published(h, result, q->size > 0, n ? n->content : NULL);
        else if (n && n->content)
                handle_published(h, n->content);
        fusefs_reply_published(q->req, result, q->size);
}

static void on_done(void *userdata, int result, uint64_t ino)
{
        Request *q = userdata;

        if (q->reply == REPLY_FLUSH) {
                on_published(q, result, ino);
                request_free(q);
                return;
        }

        if (q->reply == REPLY_DRAFT) {
                reply_draft(q, result);
                request_free(q);
                return;
        }
        if (q->reply == REPLY_OPEN) {
                behind_opened(q, result);
                request_free(q);
                return;
        }
        if (q->reply == REPLY_ATTR && result == -ENOENT && q->is_retry)
                q->reply = q->again; /* replaced once more, and the kernel will not retry */
        if (q->reply == REPLY_SIZE || q->reply == REPLY_TIME) {
                if (!behind_changed(q, result))
                        request_free(q);
                return;
        }
        if (q->reply == REPLY_CREATE && create_again(q, result))
                return;
        if (q->reply == REPLY_CREATE)
                reply_create(q, result);
        else if (q->reply == REPLY_LOOKUP)
                behind_looked_up(q, result);
        else if (q->reply == REPLY_STALE)
                behind_refused(q, result);
        else if (result == -ENOENT && q->reply == REPLY_ATTR)
                walk_reply_error(q->req, q->ino, -ESTALE); /* its name may refer to another file by now */
        else if (result < 0 || q->reply == REPLY_ERROR)
                (void) fuse_reply_err(q->req, -result);
        else if (q->reply == REPLY_IOCTL)
                (void) fuse_reply_ioctl(q->req, 0, NULL, 0);
        else if (q->reply == REPLY_ENTRY)
                reply_entry(q, ino);
        else
                reply_attr(q, ino);
        request_free(q);
}

void request_submit(Request *q, Op *op)
{
        op->mtime = op->mtime ? op->mtime : fusefs_now();
        op->writer = engine_nodeid(q->fs->engine);
        engine_submit(q->fs->engine, op, on_done, q);
}

/* Continues when everything that others were told of is known here. */
void request_order(Request *q)
{
        engine_order(q->fs->engine, on_done, q);
}

static bool name_is_taken(fuse_ino_t parent, const char *name)
{
        return parent == TREE_ROOT_INO && status_lookup(name) >= 0;
}

/* From a process: an array of FENCE_NAME_MAX + 1 bytes. */
static bool is_name(const char *name)
{
        return op_name_is_valid(name, strnlen(name, FENCE_NAME_MAX + 1));
}

/* Checks for every change by name. */
static bool refuse_name(fuse_req_t req, fuse_ino_t parent, const char *name, int taken, uint64_t *ret_ino)
{
        const Node *dir = fusefs_node(fusefs_of(req), parent);
        int error = strlen(name) > OP_NAME_MAX ? ENAMETOOLONG : name_is_taken(parent, name) ? taken : dir ? 0 : ESTALE;

        if (dir)
                *ret_ino = dir->ino;
        if (error)
                (void) fuse_reply_err(req, error);
        return error != 0;
}

static void change_name(fuse_req_t req, uint8_t type, fuse_ino_t parent, const char *name, enum reply reply, int taken)
{
        Op op = { .type = type, .name = name, .name_len = strlen(name) };
        Request *q;

        if (refuse_name(req, parent, name, taken, &op.ino))
                return;
        q = request_new(req, reply);
        if (q)
                request_submit(q, &op);
}

void fusefs_do_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode)
{
        (void) mode;
        change_name(req, OP_MKDIR, parent, name, REPLY_ENTRY, EEXIST);
}

void fusefs_do_mknod(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t dev)
{
        (void) dev;
        if (!S_ISREG(mode))
                (void) fuse_reply_err(req, ENOSYS);
        else
                change_name(req, OP_CREATE, parent, name, REPLY_ENTRY, EEXIST);
}

void fusefs_do_unlink(fuse_req_t req, fuse_ino_t parent, const char *name)
{
        change_name(req, OP_UNLINK, parent, name, REPLY_ERROR, EACCES);
}

void fusefs_do_rmdir(fuse_req_t req, fuse_ino_t parent, const char *name)
{
        FuseFs *fs = fusefs_of(req);
        const Node *dir = fusefs_node(fs, parent);
        const Node *n = dir ? tree_lookup(fusefs_tree(fs), dir, name, strlen(name)) : NULL;

        if (n && draft_is_in(fs, fusefs_id(fs, n))) {
                (void) fuse_reply_err(req, ENOTEMPTY);
                return;
        }
        change_name(req, OP_RMDIR, parent, name, REPLY_ERROR, EACCES);
}

void fusefs_do_rename(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t parent2, const char *name2,
                      unsigned flags)
{
        Op op = { .type = OP_RENAME,
                  .flags = flags & RENAME_NOREPLACE ? OP_NOREPLACE : 0,
                  .name = name,
                  .name_len = strlen(name),
                  .name2 = name2,
                  .name2_len = strlen(name2) };
        Request *q;

        if (flags & ~(unsigned) RENAME_NOREPLACE) {
                (void) fuse_reply_err(req, EINVAL);
                return;
        }
        if (refuse_name(req, parent, name, EACCES, &op.ino) || refuse_name(req, parent2, name2, EACCES, &op.ino2))
                return;
        q = request_new(req, REPLY_ERROR);
        if (q)
                request_submit(q, &op);
}

static void submit_ioctl(fuse_req_t req, Op *op)
{
        Request *q = request_new(req, REPLY_IOCTL);

        if (q)
                request_submit(q, op);
}

/* Replaces one file with another, or removes one. */
static void ioctl_by_name(fuse_req_t req, fuse_ino_t dir, Op *op, const FenceCall *call)
{
        if (!is_name(call->to) || (call->from[0] && !is_name(call->from))) {
                (void) fuse_reply_err(req, EINVAL);
                return;
        }
        op->type = call->from[0] ? OP_RENAME : OP_UNLINK;
        op->name = call->from[0] ? call->from : call->to;
        op->name_len = strlen(op->name);
        if (refuse_name(req, dir, op->name, EACCES, &op->ino))
                return;
        if (op->type == OP_RENAME) {
                op->name2 = call->to;
                op->name2_len = strlen(op->name2);
                if (refuse_name(req, dir, op->name2, EACCES, &op->ino2))
                        return;
        }
        submit_ioctl(req, op);
}

static void ioctl_put(fuse_req_t req, fuse_ino_t dir, Op *op, const FencePut *call)
{
        if (!is_name(call->name) || call->len > sizeof(call->data)) {
                (void) fuse_reply_err(req, EINVAL);
                return;
        }
        op->type = OP_PUT;
        op->name = call->name;
        op->name_len = strlen(op->name);
        op->data = call->data;
        op->data_len = call->len;
        if (!refuse_name(req, dir, op->name, EACCES, &op->ino))
                submit_ioctl(req, op);
}

static bool is_idle(const Node *lock, uint32_t seconds)
{
        return seconds > 0 && now_usec() - lock->seen_usec >= seconds * USEC_PER_SEC;
}

/* *ret is NULL if there is no such lock. */
static int find_lock(fuse_req_t req, fuse_ino_t ino, const char *name, const Node **ret)
{
        FuseFs *fs = fusefs_of(req);
        const Node *dir = fusefs_node(fs, ino), *n = NULL;
        int r = fuse_req_ctx(req)->uid != 0 ? -EPERM : is_name(name) ? engine_can_write(fs->engine) : -EINVAL;

        if (r >= 0 && dir)
                n = tree_lookup(fusefs_tree(fs), dir, name, strlen(name));
        *ret = n && node_is_lock(n) ? n : NULL;
        return *ret && n->n_children > 0 ? -EBUSY : r;
}

/* To the other members this is the removal of an expired lock, which all versions understand. */
static void drop_lock(fuse_req_t req, const Node *n)
{
        Op op = { .type = OP_LOCK_DROP, .ino = n->ino, .term = n->version.term, .index = n->version.index };

        submit_ioctl(req, &op);
}

static void ioctl_break(fuse_req_t req, fuse_ino_t ino, const LockBreak *call)
{
        const Node *n;
        int r = find_lock(req, ino, call->name, &n);

        if (r >= 0 && !n)
                r = -ENOENT;
        else if (r >= 0 && ((call->holder != 0 && call->holder != n->writer) ||
                            !(is_idle(n, call->idle_s) || engine_is_lock_abandoned(fusefs_of(req)->engine, n))))
                r = -EBUSY;
        if (r < 0)
                (void) fuse_reply_err(req, -r);
        else if (call->is_dry_run)
                (void) fuse_reply_ioctl(req, 0, NULL, 0);
        else
                drop_lock(req, n);
}

static void ioctl_reclaim(fuse_req_t req, fuse_ino_t ino, const LockReclaim *call)
{
        const Node *n;
        int r = find_lock(req, ino, call->name, &n);

        if (r >= 0)
                r = engine_check_own_lock(fusefs_of(req)->engine, n, call->must_be_inherited);
        if (r >= 0 && n)
                drop_lock(req, n);
        else
                (void) fuse_reply_err(req, -r);
}

/* Those of storaged/base/lock-break.h, and the two of storaged/base/fence.h, which make a change only if a lock is
 * still the same one. */
void fusefs_do_ioctl(fuse_req_t req, fuse_ino_t ino, unsigned cmd, void *arg, struct fuse_file_info *fi, unsigned flags,
                     const void *in, size_t in_len, size_t out_max)
{
        FuseFs *fs = fusefs_of(req);
        bool is_put = cmd == FENCE_PUT_IOCTL;
        const FenceCall *call = in;
        const FencePut *put = in;
        Op op = { .flags = OP_FENCED };
        const Node *lock;

        (void) arg, (void) fi, (void) out_max;
        if (cmd == LOCK_BREAK_IOCTL && (flags & FUSE_IOCTL_DIR) && in_len == sizeof(LockBreak)) {
                ioctl_break(req, ino, in);
                return;
        }
        if (cmd == LOCK_RECLAIM_IOCTL && (flags & FUSE_IOCTL_DIR) && in_len == sizeof(LockReclaim)) {
                ioctl_reclaim(req, ino, in);
                return;
        }
        if ((!is_put && cmd != FENCE_IOCTL) || !(flags & FUSE_IOCTL_DIR) ||
            in_len != (is_put ? sizeof(*put) : sizeof(*call))) {
                (void) fuse_reply_err(req, ENOTTY);
                return;
        }
        lock = fusefs_node(fs, is_put ? put->lock : call->lock);
        if (fuse_req_ctx(req)->uid != 0 || !lock) {
                (void) fuse_reply_err(req, lock ? EPERM : ESTALE);
                return;
        }
        op.lock = lock->ino;
        if (is_put)
                ioctl_put(req, ino, &op, put);
        else
                ioctl_by_name(req, ino, &op, call);
}

void fusefs_do_symlink(fuse_req_t req, const char *target, fuse_ino_t parent, const char *name)
{
        (void) target, (void) parent, (void) name;
        (void) fuse_reply_err(req, ENOSYS);
}

void fusefs_do_link(fuse_req_t req, fuse_ino_t ino, fuse_ino_t parent, const char *name)
{
        (void) ino, (void) parent, (void) name;
        (void) fuse_reply_err(req, EPERM);
}

void fusefs_do_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, struct fuse_file_info *fi)
{
        Op op = { .type = OP_CREATE, .name = name, .name_len = strlen(name) };
        Request *q;

        (void) mode;
        if (refuse_name(req, parent, name, EEXIST, &op.ino) || draft_create(req, fusefs_of(req), parent, name, fi))
                return;
        q = request_new(req, REPLY_CREATE);
        if (!q)
                return;
        q->fi = *fi;
        q->parent = parent;
        q->name = strdup(name);
        if (!q->name) {
                (void) fuse_reply_err(req, ENOMEM);
                request_free(q);
                return;
        }
        request_submit(q, &op);
}
