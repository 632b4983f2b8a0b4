/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This node may be behind the others: a change that they consider done is applied here a moment later. Reads may be
 * that old, but writes may not: the file found under a name may have been replaced, removed or renamed already. What is
 * written to it would be lost, or damage another file, although the writer is told that it succeeded.
 *
 * So a write is addressed to the name by which the file was opened, until a change of this node that was ordered after
 * the open() has shown that the name did refer to that file. From then on the file itself counts, as in any file
 * system. A file that was opened to be replaced (O_TRUNC) is stored under its name. Data that is appended, or written
 * at an offset, goes to the file only if it still has the name; otherwise a second change writes it to the file that
 * has it. A process that may have read the old content (O_RDWR), or that truncates or sets the time by path, first
 * waits for one round of ordering.
 *
 * If the name refers to another file by then, the answer is ESTALE and the kernel looks the path up again. The same
 * happens to a file that was renamed between the kernel's lookup and its open(): open() does not say which name was
 * used, so the last lookups are remembered (fusefs-walk.c). The kernel retries only once. The second time,
 * O_RDWR gets the file that it looked up, and other requests go to whichever file has the name.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/str.h"
#include "clusterfs/fuse/fusefs-parts.h"

/* For a file that stays open this long, one message to settle which file the name referred to is worth its cost. */
#define SETTLE_USEC (50 * USEC_PER_MSEC)
/* How long the kernel may take for one retry. */
#define RETRY_MAX_USEC (10 * USEC_PER_SEC)

static void by_the_file(Handle *h)
{
        free(h->name);
        h->name = NULL;
}

/* The name by which a thread has reached a file. */
typedef struct Origin {
        uint64_t dir;
        char *name; /* the caller's to free */
        bool is_retry, is_ordered;
} Origin;

/* -ESTALE: the file has lost that name, and the kernel can still look it up again. */
static int take_origin(FuseFs *fs, pid_t pid, uint64_t id, Origin *ret)
{
        Walk *w = walk_to(fs, pid, id);
        const Node *n = fusefs_node(fs, id);

        if (w && (w->is_retry || (n && n == fusefs_named(fs, w->dir, w->name))))
                *ret = (Origin) { w->dir, strdup(w->name), w->is_retry, w->is_ordered };
        else if (n && !w)
                *ret = (Origin) { fusefs_id(fs, n->parent), strdup(n->name), false, false };
        else
                return -ESTALE;
        walk_end(w);
        return ret->name ? 0 : -ENOMEM;
}

static int on_settle(sd_event_source *s, uint64_t usec, void *userdata)
{
        FuseFs *fs = userdata;
        bool is_open = false;

        (void) s, (void) usec;
        for (const Handle *h = fs->handles; h; h = h->next)
                is_open = is_open || (h->name && !h->is_name_for_good);
        if (is_open && engine_can_write(fs->engine) == 0) {
                engine_order(fs->engine, NULL, NULL);
                engine_settle(fs->engine);
        }
        return 0;
}

static void reconcile_later(FuseFs *fs)
{
        int enabled = SD_EVENT_OFF;

        if (!fs->settle) {
                (void) sd_event_add_time_relative(fs->event, &fs->settle, CLOCK_MONOTONIC, SETTLE_USEC, 0, on_settle,
                                                  fs);
                return;
        }
        (void) sd_event_source_get_enabled(fs->settle, &enabled);
        if (enabled != SD_EVENT_OFF)
                return;
        (void) sd_event_source_set_time_relative(fs->settle, SETTLE_USEC);
        (void) sd_event_source_set_enabled(fs->settle, SD_EVENT_ONESHOT);
}

int behind_note_name(FuseFs *fs, Handle *h)
{
        Origin o;
        int r;

        if (engine_is_local(fs->engine))
                return 0;
        r = take_origin(fs, h->pid, h->ino, &o);
        if (r < 0)
                return r;
        h->name = o.name;
        h->dir = o.dir;
        h->is_put = h->is_truncated;
        h->sequence = engine_sequence(fs->engine);
        reconcile_later(fs);
        return 0;
}

/* Everything that was acknowledged before `sequence` was sent is in the tree now. */
void fusefs_ordered(FuseFs *fs, uint64_t sequence)
{
        for (Handle *h = fs->handles; h; h = h->next) {
                const Node *n;

                if (!h->name || h->is_name_for_good || h->sequence >= sequence)
                        continue;
                n = fusefs_named(fs, h->dir, h->name);
                if (n && fusefs_id(fs, n) == h->ino)
                        by_the_file(h);
                else
                        h->is_name_for_good = true; /* writes go to the file of that name */
        }
}

const Node *behind_node(FuseFs *fs, const Handle *h)
{
        const Node *n;

        if (!h->new_ino)
                return fusefs_node(fs, h->ino);
        n = tree_find(fusefs_tree(fs), h->new_ino);
        return n && n->generation == h->new_generation ? n : NULL;
}

int behind_address(FuseFs *fs, const Handle *h, const Node *n, Op *op)
{
        const Node *dir = fusefs_node(fs, h->dir);

        if (!dir)
                return -ESTALE;
        op->name = h->name;
        op->name_len = strlen(h->name);
        if (h->is_put) {
                op->type = OP_PUT;
                op->flags = 0;
                op->ino = dir->ino;
        } else {
                op->flags |= OP_NAMED;
                op->ino = n ? n->ino : 0;
                op->ino2 = dir->ino;
        }
        return 1;
}

void behind_published(Handle *h, const Node *n)
{
        if (!h->name || !n)
                return;
        by_the_file(h);
        h->new_ino = n->ino;
        h->new_generation = n->generation;
}

/*
 * The name already referred to another file, and this node knows it now. Data written at an offset, or appended, goes
 * to that file; appended data creates the file if there is none.
 */
bool behind_again(FuseFs *fs, Handle *h)
{
        const Node *n = h->name ? fusefs_named(fs, h->dir, h->name) : NULL;

        if (!h->name || h->is_put || (n ? n->type != NODE_FILE : !h->is_append) || !handle_take_back(h))
                return false;
        if (n)
                behind_published(h, n);
        else
                h->is_put = h->is_tail = true;
        return true;
}

/* Remembers the name by which the file was found. */
static Request *request_behind(fuse_req_t req, uint64_t id, enum reply reply)
{
        Origin o;
        Request *q;
        int r = take_origin(fusefs_of(req), fuse_req_ctx(req)->pid, id, &o);

        if (r < 0) {
                if (r == -ESTALE && reply == REPLY_OPEN)
                        behind_refuse(req, id);
                else
                        walk_reply_error(req, id, r);
                return NULL;
        }
        q = request_new(req, reply);
        if (!q) {
                free(o.name);
                return NULL;
        }
        q->ino = id;
        q->parent = o.dir;
        q->name = o.name;
        q->is_retry = o.is_retry;
        q->is_ordered = o.is_ordered;
        return q;
}

void behind_refuse(fuse_req_t req, uint64_t id)
{
        Request *q = request_new(req, REPLY_STALE);
        const Walk *w = q ? walk_of(q->fs, fuse_req_ctx(req)->pid) : NULL;

        if (!q)
                return;
        q->ino = id;
        q->is_retry = w && w->is_retry && (w->id == id || w->refused == id);
        request_order(q);
}

void behind_refused(Request *q, int result)
{
        pid_t pid = fuse_req_ctx(q->req)->pid;
        Walk *w;

        walk_reply_error(q->req, q->ino, result == -ENOENT ? -ESTALE : result);
        w = walk_of(q->fs, pid);
        if (w && pid != 0 && result == -ENOENT && !q->is_retry)
                w->is_ordered = true;
}

/*
 * After a retry has missed the name, a lookup may belong to that retry or to a new system call.
 * One that is ordered itself is current in both cases, so the open() that follows needs no ESTALE.
 */
bool behind_lookup(fuse_req_t req, uint64_t dir, const char *name)
{
        const Walk *w = walk_of(fusefs_of(req), fuse_req_ctx(req)->pid);
        bool is_missed = w && w->missed_usec && now_usec() - w->missed_usec < RETRY_MAX_USEC;
        AUTO(freep) char *copy = is_missed && w->dir == dir && str_eq(w->name, name) ? strdup(name) : NULL;
        Request *q;

        if (!copy)
                return false;
        q = request_new(req, REPLY_LOOKUP);
        if (q) {
                q->parent = dir;
                q->name = TAKE(copy);
                request_order(q);
        }
        return true;
}

void behind_looked_up(Request *q, int result)
{
        pid_t pid = fuse_req_ctx(q->req)->pid;
        const Node *n = fusefs_named(q->fs, q->parent, q->name);
        Walk *w = walk_of(q->fs, pid);
        uint64_t missed_usec = w ? w->missed_usec : 0;
        struct fuse_entry_param e;

        if (!n) {
                walk_not_found(q->fs, pid);
                (void) fuse_reply_err(q->req, ENOENT);
                return;
        }
        if (n->type == NODE_FILE)
                walk_found(q->fs, pid, n);
        if (missed_usec && result == -ENOENT) {
                w->is_retry = w->is_ordered = true;
                w->missed_usec = missed_usec;
        }
        fusefs_fill_entry(q->fs, n, pid, &e);
        (void) fuse_reply_entry(q->req, &e);
}

void behind_open(fuse_req_t req, uint64_t id, Content *content, const struct fuse_file_info *fi)
{
        Request *q = request_behind(req, id, REPLY_OPEN);

        if (!q)
                return;
        q->fi = *fi;
        q->content = content_ref(content);
        request_order(q);
}

void behind_truncate(fuse_req_t req, uint64_t id, uint64_t size)
{
        Request *q = request_behind(req, id, REPLY_SIZE);

        if (!q)
                return;
        q->size = size;
        request_order(q);
}

void behind_set_time(fuse_req_t req, uint64_t id, int64_t mtime)
{
        Request *q = request_behind(req, id, REPLY_TIME);

        if (!q)
                return;
        q->mtime = mtime;
        request_order(q);
}

/* The file if it still has its name, or on a retry its successor; otherwise the request has been answered. */
static const Node *still_named(Request *q, int result)
{
        const Node *n = result == -ENOENT ? fusefs_named(q->fs, q->parent, q->name) : NULL;

        if (n && n->type == NODE_FILE && (q->is_retry || fusefs_id(q->fs, n) == q->ino))
                return n;
        walk_reply_error(q->req, q->ino, result == -ENOENT && !q->is_retry ? -ESTALE : result);
        return NULL;
}

void behind_opened(Request *q, int result)
{
        const Node *n = fusefs_named(q->fs, q->parent, q->name);
        bool is_same = n && n->type == NODE_FILE && fusefs_id(q->fs, n) == q->ino;
        Handle *h;

        /*
         * After a current lookup, the file lost its name during this open(), which may count as the earlier of the two.
         * Never open its successor: under the old id, it would not share flock() with those who open it later.
         */
        if (result != -ENOENT || (!is_same && !q->is_ordered)) {
                behind_refused(q, result);
                return;
        }
        h = handle_new(q->ino, is_same ? n->content : q->content, fuse_req_ctx(q->req)->pid);
        if (!h) {
                (void) fuse_reply_err(q->req, ENOMEM);
                return;
        }
        h->is_append = (q->fi.flags & O_APPEND) != 0;
        fusefs_reply_open(q->req, q->fs, h, &q->fi, NULL);
}

bool behind_changed(Request *q, int result)
{
        const Node *n = still_named(q, result);
        Op op = { .type = OP_TRUNCATE, .size = q->size };

        if (q->reply == REPLY_TIME)
                op = (Op) { .type = OP_UTIME, .mtime = q->mtime };

        if (!n)
                return false;
        op.ino = n->ino;
        q->again = q->reply;
        q->reply = REPLY_ATTR;
        request_submit(q, &op);
        return true;
}
