/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What stat() returns, and what can be set. The writer of a file sees the size including what it wrote, others see the
 * published size. The kernel has only one size for all processes, so it must not cache it while somebody writes: the
 * next lseek() to the end would use it.
 */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "clusterfs/fuse/caller.h"
#include "clusterfs/fuse/fusefs-parts.h"

#define BLOCK 4096u

static mode_t mode_of(const FuseFs *fs, const Node *n)
{
        mode_t mode = node_is_private(n) ? 0700 : 0755;

        if (n->type == NODE_FILE)
                mode = node_is_private(n) ? 0600 : 0640;
        if (!engine_is_quorate(fs->engine))
                mode &= ~(mode_t) 0222;
        return mode | (n->type == NODE_DIR ? S_IFDIR : S_IFREG);
}

static void fill_times(struct stat *st, int64_t ns)
{
        st->st_mtim = (struct timespec) { .tv_sec = ns / 1000000000, .tv_nsec = ns % 1000000000 };
        if (st->st_mtim.tv_nsec < 0) {
                st->st_mtim.tv_sec--;
                st->st_mtim.tv_nsec += 1000000000;
        }
        st->st_atim = st->st_ctim = st->st_mtim;
}

static bool is_being_written(const FuseFs *fs, uint64_t id)
{
        for (const Handle *h = fs->handles; h; h = h->next)
                if (h->ino == id && handle_is_ahead(h))
                        return true;
        return false;
}

/*
 * The handle that the caller writes through: its process opened it, or inherited the descriptor and has opened none
 * itself. NULL: it sees the published file.
 */
static const Handle *written_by(const FuseFs *fs, uint64_t id, pid_t pid)
{
        const Handle *found = NULL;
        bool has_own = false;

        if (pid == 0 || !is_being_written(fs, id))
                return NULL;
        for (const Handle *h = fs->handles; h; h = h->next) {
                bool is_own = h->ino == id && caller_is_same(h->pid, pid);

                if (is_own && handle_is_ahead(h))
                        return h;
                has_own = has_own || is_own;
                if (h->ino == id && handle_is_ahead(h))
                        found = h;
        }
        return found && !has_own && caller_has_open(pid, id, true) ? found : NULL;
}

static bool has_open(const FuseFs *fs, pid_t pid, uint64_t id)
{
        bool is_open = false;

        for (const Handle *h = fs->handles; h; h = h->next) {
                if (h->ino == id && caller_is_same(h->pid, pid))
                        return true;
                is_open = is_open || h->ino == id;
        }
        return is_open && caller_has_open(pid, id, false); /* it inherited the descriptor */
}

void fusefs_fill_attr(FuseFs *fs, const Node *n, pid_t pid, struct stat *st)
{
        uint64_t id = fusefs_id(fs, n);
        const Handle *h = n->content ? written_by(fs, id, pid) : NULL;

        memset(st, 0, sizeof(*st));
        st->st_ino = id;
        st->st_mode = mode_of(fs, n);
        st->st_gid = fs->gid;
        st->st_nlink = n->type == NODE_DIR ? 2 : 1;
        st->st_blksize = BLOCK;
        st->st_size = h ? (off_t) handle_size(h) : n->content ? (off_t) n->content->size : 0;
        st->st_blocks = (st->st_size + 511) / 512;
        fill_times(st, n->mtime);
}

void fusefs_fill_virtual(FuseFs *fs, enum status_item item, struct stat *st)
{
        bool link = status_is_link(item), quorate = engine_is_quorate(fs->engine);
        StrBuf b = STRBUF_INIT;

        memset(st, 0, sizeof(*st));
        status_show(fs->status, fs->engine, item, &b);
        st->st_ino = STATUS_INO_FIRST + (uint64_t) item;
        st->st_mode = link ? S_IFLNK | (quorate ? 0777 : 0555) : S_IFREG | (item == STATUS_DEBUG ? 0640 : 0440);
        st->st_gid = fs->gid;
        st->st_nlink = 1;
        st->st_size = (off_t) b.len;
        st->st_blksize = BLOCK;
        fill_times(st, (int64_t) fs->status->start_time * 1000000000);
        strbuf_deinit(&b);
}

/* A removed file that is open, or that the caller has just looked up. The caller's own view counts first. */
static int removed_attr(FuseFs *fs, uint64_t id, pid_t pid, struct stat *st)
{
        const Walk *w = walk_to(fs, pid, id);
        const Handle *found = NULL;
        bool is_writer;

        for (const Handle *h = fs->handles; h; h = h->next)
                if (h->ino == id && (!found || (found->pid != pid && h->pid == pid)))
                        found = h;
        is_writer = found && (found->work || handle_size(found) == 0) && has_open(fs, pid, id);
        if (w && !is_writer && walk_recall(fs, w, st))
                return 0;
        if (!found)
                return -ESTALE;
        *st = (struct stat) {
                .st_ino = id, .st_mode = S_IFREG | 0640, .st_gid = fs->gid, .st_size = (off_t) handle_size(found)
        };
        return 0;
}

int fusefs_attr(FuseFs *fs, uint64_t ino, pid_t pid, struct stat *st)
{
        int item = status_of_ino(ino);
        const Node *n;

        if (item >= 0) {
                fusefs_fill_virtual(fs, (enum status_item) item, st);
                return 0;
        }
        n = fusefs_node(fs, ino);
        if (n) {
                fusefs_fill_attr(fs, n, pid, st);
                return 0;
        }
        if (draft_find(fs, ino) && draft_find(fs, ino)->ino == 0)
                return draft_attr(fs, draft_find(fs, ino), st);
        return removed_attr(fs, ino, pid, st);
}

static double attr_timeout(FuseFs *fs, uint64_t id)
{
        return !fusefs_node(fs, id) || is_being_written(fs, id) || listed_is_blocked(fs, id) ? 0 : ATTR_TIMEOUT;
}

void fusefs_fill_entry(FuseFs *fs, const Node *n, pid_t pid, struct fuse_entry_param *e)
{
        memset(e, 0, sizeof(*e));
        e->ino = fusefs_id(fs, n);
        e->attr_timeout = attr_timeout(fs, e->ino);
        e->entry_timeout = n->type == NODE_DIR && !node_is_lock(n) ? ATTR_TIMEOUT : 0;
        fusefs_fill_attr(fs, n, pid, &e->attr);
}

void fusefs_do_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
        FuseFs *fs = fusefs_of(req);
        int item = parent == TREE_ROOT_INO ? status_lookup(name) : -1;
        struct fuse_entry_param e = { 0 };
        const Node *dir, *n;

        if (strlen(name) > OP_NAME_MAX) {
                (void) fuse_reply_err(req, ENAMETOOLONG);
                return;
        }
        if (item >= 0) {
                e.ino = STATUS_INO_FIRST + (uint64_t) item;
                fusefs_fill_virtual(fs, (enum status_item) item, &e.attr);
                (void) fuse_reply_entry(req, &e);
                return;
        }
        dir = fusefs_node(fs, parent);
        n = dir ? tree_lookup(fusefs_tree(fs), dir, name, strlen(name)) : NULL;
        if (dir && !n && draft_lookup(fs, parent, name)) {
                draft_make(req, fs, draft_lookup(fs, parent, name));
                return;
        }
        if (!n) {
                walk_not_found(fs, fuse_req_ctx(req)->pid);
                walk_reply_error(req, parent, dir ? -ENOENT : -ESTALE);
                return;
        }
        if (n->type == NODE_FILE && behind_lookup(req, parent, name))
                return;
        if (n->type == NODE_FILE)
                walk_found(fs, fuse_req_ctx(req)->pid, n);
        fusefs_fill_entry(fs, n, fuse_req_ctx(req)->pid, &e);
        (void) fuse_reply_entry(req, &e);
}

/* `fi` is the descriptor used: set for lseek() to the end, not for fstat(). */
void fusefs_do_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
        const Handle *h = fi ? (const Handle *) (uintptr_t) fi->fh : NULL;
        FuseFs *fs = fusefs_of(req);
        struct stat st;
        uint64_t id = listed_is_alias(ino) ? listed_resolve(fs, ino) : ino;
        int r = id ? fusefs_attr(fs, id, fuse_req_ctx(req)->pid, &st) : -ESTALE;

        if (r < 0) {
                walk_reply_error(req, ino, r);
                return;
        }
        if (listed_is_blocked(fs, id)) {
                listed_hold(req, id);
                return;
        }
        if (h && (handle_is_ahead(h) || !fusefs_node(fs, id)))
                st.st_size = (off_t) handle_size(h);
        (void) fuse_reply_attr(req, &st, id != ino && !fusefs_is_open(fs, id) ? LISTED_TIMEOUT : attr_timeout(fs, id));
}

void fusefs_do_readlink(fuse_req_t req, fuse_ino_t ino)
{
        FuseFs *fs = fusefs_of(req);
        int item = status_of_ino(ino);
        StrBuf b = STRBUF_INIT;

        if (item < 0 || !status_is_link((enum status_item) item)) {
                (void) fuse_reply_err(req, EINVAL);
                return;
        }
        status_show(fs->status, fs->engine, (enum status_item) item, &b);
        (void) fuse_reply_readlink(req, b.data ? b.data : "");
        strbuf_deinit(&b);
}

void fusefs_do_statfs(fuse_req_t req, fuse_ino_t ino)
{
        const Tree *t = fusefs_tree(fusefs_of(req));
        struct statvfs st = { .f_bsize = BLOCK, .f_frsize = BLOCK, .f_namemax = OP_NAME_MAX };

        (void) ino;
        st.f_blocks = t->max_bytes / BLOCK;
        st.f_bfree = st.f_bavail = t->bytes < t->max_bytes ? (t->max_bytes - t->bytes) / BLOCK : 0;
        st.f_files = TREE_NODES_MAX;
        st.f_ffree = st.f_favail = TREE_NODES_MAX - t->n_nodes;
        (void) fuse_reply_statfs(req, &st);
}

void fusefs_do_forget(fuse_req_t req, fuse_ino_t ino, uint64_t n)
{
        listed_forget(fusefs_of(req), ino, n);
        fuse_reply_none(req);
}

void fusefs_do_forget_multi(fuse_req_t req, size_t n, struct fuse_forget_data *list)
{
        for (size_t i = 0; i < n; i++)
                listed_forget(fusefs_of(req), list[i].ino, list[i].nlookup);
        fuse_reply_none(req);
}

static int check_owner_and_mode(FuseFs *fs, bool is_private, uint8_t type, const struct stat *attr, int to_set)
{
        mode_t mode = type == NODE_DIR ? 0755 : 0640;

        if (is_private)
                mode &= 0700;
        if ((to_set & FUSE_SET_ATTR_MODE) && (attr->st_mode & 07777) != mode)
                return -EPERM;
        if ((to_set & FUSE_SET_ATTR_UID) && attr->st_uid != 0)
                return -EPERM;
        if ((to_set & FUSE_SET_ATTR_GID) && attr->st_gid != fs->gid)
                return -EPERM;
        return 0;
}

/*
 * Truncating after a refused write means that the writer has seen the error and decides what remains: the content is
 * consistent again.
 */
static int truncate_handle(FuseFs *fs, Handle *h, uint64_t size)
{
        size_t have = handle_size(h);
        int r = h->error && size > have ? h->error : engine_can_write(fs->engine);

        if (r == 0 && size > have && size <= OP_FILE_MAX)
                r = fusefs_check_room(fs, h, have, (size_t) size - have);
        if (r == 0)
                r = handle_truncate(h, size);
        if (r < 0)
                return handle_refuse(h, r);
        h->error = 0;
        return 0;
}

/* Set through its descriptor before the file is in the tree; the time is stored when it is published. */
static void set_draft(fuse_req_t req, FuseFs *fs, const Draft *d, const struct stat *attr, int to_set, Handle *h)
{
        struct stat st;
        int r;

        (void) draft_attr(fs, d, &st);
        r = check_owner_and_mode(fs, (st.st_mode & 07777) == 0600, NODE_FILE, attr, to_set);
        if (r == 0 && (to_set & FUSE_SET_ATTR_SIZE))
                r = h ? truncate_handle(fs, h, (uint64_t) attr->st_size) : -ESTALE;
        (void) draft_attr(fs, d, &st);
        (void) (r < 0 ? fuse_reply_err(req, -r) : fuse_reply_attr(req, &st, 0));
}

/* Removed, but open: no one else will ever see it. */
static void set_removed(fuse_req_t req, FuseFs *fs, uint64_t id, const struct stat *attr, int to_set, Handle *h)
{
        struct stat st;
        int r = to_set & FUSE_SET_ATTR_SIZE ? truncate_handle(fs, h, (uint64_t) attr->st_size) : 0;

        if (r == 0)
                r = fusefs_attr(fs, id, 0, &st);
        st.st_size = (off_t) handle_size(h);
        (void) (r < 0 ? fuse_reply_err(req, -r) : fuse_reply_attr(req, &st, 0));
}

/* The lock may have been dropped when this returns. */
static void ask_lock(fuse_req_t req, FuseFs *fs, const Node *n)
{
        struct stat st;
        int r;

        fusefs_fill_attr(fs, n, 0, &st);
        r = engine_ask_lock(fs->engine, n->ino);
        (void) (r < 0 ? fuse_reply_err(req, -r) : fuse_reply_attr(req, &st, 0));
}

static void set_time(fuse_req_t req, FuseFs *fs, uint64_t id, const Node *n, const struct stat *attr, int to_set)
{
        bool is_now = (to_set & FUSE_SET_ATTR_MTIME_NOW) != 0;
        Op op = { .type = OP_UTIME, .ino = n->ino };
        Request *q;

        op.mtime = is_now ? fusefs_now() : (int64_t) attr->st_mtim.tv_sec * 1000000000 + attr->st_mtim.tv_nsec;
        if (node_is_lock(n) && op.mtime == 0) {
                ask_lock(req, fs, n);
                return;
        }
        if (node_is_lock(n) && n->writer != engine_nodeid(fs->engine)) {
                (void) fuse_reply_err(req, EACCES);
                return;
        }
        if (op.mtime == 0)
                op.mtime = 1; /* on the wire 0 means "now"; one nanosecond makes no difference */
        /* The kernel does not say if a path or a descriptor was used: a process that has it open means this file. */
        if (n->type == NODE_FILE && !engine_is_local(fs->engine) && !has_open(fs, fuse_req_ctx(req)->pid, id)) {
                behind_set_time(req, id, op.mtime);
                return;
        }
        q = request_new(req, REPLY_ATTR);
        if (!q)
                return;
        q->ino = id;
        request_submit(q, &op);
}

static void set_size(fuse_req_t req, FuseFs *fs, uint64_t id, const Node *n, off_t size, Handle *h)
{
        Op op = { .type = OP_TRUNCATE, .ino = n->ino, .size = (uint64_t) size };
        struct stat st;
        Request *q;
        int r;

        if (h) {
                r = truncate_handle(fs, h, (uint64_t) size);
                fusefs_fill_attr(fs, n, h->pid, &st);
                st.st_size = (off_t) handle_size(h);
                (void) (r < 0 ? fuse_reply_err(req, -r) : fuse_reply_attr(req, &st, 0));
                return;
        }
        if (!engine_is_local(fs->engine)) {
                behind_truncate(req, id, (uint64_t) size);
                return;
        }
        q = request_new(req, REPLY_ATTR);
        if (!q)
                return;
        q->ino = id;
        request_submit(q, &op);
}

/* The file that has replaced `id`, if the kernel will not look it up again. */
static const Node *successor(FuseFs *fs, pid_t pid, uint64_t id)
{
        const Walk *w = walk_to(fs, pid, id);
        const Node *n = w && w->is_retry && !has_open(fs, pid, id) ? fusefs_named(fs, w->dir, w->name) : NULL;

        return n && n->type == NODE_FILE ? n : NULL;
}

static int gone_error(FuseFs *fs, pid_t pid, uint64_t id)
{
        const Walk *w = walk_to(fs, pid, id);

        return w && w->is_retry ? -ENOENT : -ESTALE;
}

static void set_attr(fuse_req_t req, fuse_ino_t ino, struct stat *attr, int to_set, struct fuse_file_info *fi)
{
        FuseFs *fs = fusefs_of(req);
        const Node *n = fusefs_node(fs, ino);
        Handle *h = fi ? (Handle *) (uintptr_t) fi->fh : NULL;
        int item = status_of_ino(ino), r;
        struct stat st;

        if (item >= 0) { /* `> .debug` truncates first */
                fusefs_fill_virtual(fs, (enum status_item) item, &st);
                r = item == STATUS_DEBUG && !(to_set & (FUSE_SET_ATTR_MODE | FUSE_SET_ATTR_UID | FUSE_SET_ATTR_GID))
                            ? 0
                            : EPERM;
                (void) (r ? fuse_reply_err(req, r) : fuse_reply_attr(req, &st, 0));
                return;
        }
        if (!n && draft_find(fs, ino) && !draft_find(fs, ino)->is_closed) {
                set_draft(req, fs, draft_find(fs, ino), attr, to_set, h);
                return;
        }
        if (!n && h && h->generation == fusefs_tree(fs)->generation) {
                set_removed(req, fs, ino, attr, to_set, h);
                return;
        }
        if (!n && !h)
                n = successor(fs, fuse_req_ctx(req)->pid, ino);
        r = n ? check_owner_and_mode(fs, node_is_private(n), n->type, attr, to_set)
              : gone_error(fs, fuse_req_ctx(req)->pid, ino);
        if (r < 0)
                walk_reply_error(req, ino, r);
        else if (to_set & FUSE_SET_ATTR_SIZE)
                set_size(req, fs, ino, n, attr->st_size, h);
        else if (to_set & (FUSE_SET_ATTR_MTIME | FUSE_SET_ATTR_MTIME_NOW))
                set_time(req, fs, ino, n, attr, to_set);
        else
                fusefs_do_getattr(req, ino, fi);
}

void fusefs_do_setattr(fuse_req_t req, fuse_ino_t ino, struct stat *attr, int to_set, struct fuse_file_info *fi)
{
        uint64_t id = listed_is_alias(ino) ? listed_use(req, ino, false) : ino;

        if (id)
                set_attr(req, id, attr, to_set, fi);
        else
                walk_reply_error(req, ino, -ESTALE);
}
