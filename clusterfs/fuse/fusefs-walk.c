/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Remembers the last file that each calling thread has looked up.
 *
 * A system call reaches us as several FUSE requests: a lookup by name, and then others by node id. The file can be
 * replaced between these requests. Answering ESTALE makes the kernel start over, but only once.
 *
 * To complete the call anyway, we remember the file's name, its last version if it was removed, and whether the kernel
 * has used up its retry.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/str.h"
#include "clusterfs/fuse/fusefs-parts.h"

#define WALKS_MAX 1024u
/*
 * How long a file that a thread has looked up stays in memory after its removal. The time is limited, because most
 * lookups are never followed by open().
 */
#define KEEP_REMOVED_USEC (10 * USEC_PER_SEC)

Walk *walk_of(FuseFs *fs, pid_t pid)
{
        Walk *w = fs->walks;

        while (w && w->pid != pid)
                w = w->next;
        return w;
}

Walk *walk_to(FuseFs *fs, pid_t pid, uint64_t id)
{
        Walk *w = fs->walks;

        while (w && (w->pid != pid || w->id != id))
                w = w->next;
        return w;
}

void walk_end(Walk *w)
{
        if (!w)
                return;
        w->id = w->refused = w->missed_usec = 0;
        w->is_retry = w->is_ordered = false;
        w->removed = content_unref(w->removed);
}

/* Matches a thread's entry. Threads outside our PID namespace all have the number 0, and get an entry for each file. */
static bool walk_matches(const Walk *w, pid_t pid, uint64_t id)
{
        return w->pid == pid && (pid != 0 || w->id == id || w->id == 0);
}

/* Returns the thread's entry, moved to the front. If the list is full, the least recently used entry is reused. */
static Walk *walk_get(FuseFs *fs, pid_t pid, uint64_t id)
{
        Walk **at = &fs->walks, *w;

        for (unsigned n = 1; *at && n < WALKS_MAX; n++, at = &(*at)->next)
                if (walk_matches(*at, pid, id))
                        break;
        w = *at ? *at : calloc(1, sizeof(*w));
        if (!w)
                return NULL;
        *at = w->next;
        if (w->pid != pid)
                walk_end(w);
        w->pid = pid;
        w->next = fs->walks;
        fs->walks = w;
        return w;
}

static bool walk_has_other_name(FuseFs *fs, const Walk *w, const Node *n)
{
        return w->id && (w->dir != fusefs_id(fs, n->parent) || !str_eq(w->name, n->name));
}

void walk_found(FuseFs *fs, pid_t pid, const Node *n)
{
        uint64_t id = fusefs_id(fs, n);
        Walk *w = walk_get(fs, pid, id);

        if (!w)
                return;
        if (w->missed_usec || walk_has_other_name(fs, w, n))
                walk_end(w); /* this lookup belongs to a new system call */
        w->id = id;
        w->refused = 0;
        w->dir = fusefs_id(fs, n->parent);
        w->usec = now_usec();
        w->removed = content_unref(w->removed);
        (void) snprintf(w->name, sizeof(w->name), "%s", n->name);
}

void walk_not_found(FuseFs *fs, pid_t pid)
{
        Walk *w = walk_of(fs, pid);

        if (!w)
                return;
        if (w->is_ordered)
                w->missed_usec = now_usec();
        /*
         * Forget that this node has caught up with the others. If no open() follows now, a later open() must not rely
         * on that.
         */
        w->is_ordered = false;
}

void walk_reply_error(fuse_req_t req, uint64_t id, int error)
{
        Walk *w = error == -ESTALE ? walk_get(fusefs_of(req), fuse_req_ctx(req)->pid, id) : NULL;

        if (w) {
                walk_end(w);
                w->refused = id;
                w->is_retry = true;
        }
        (void) fuse_reply_err(req, -error);
}

void fusefs_removing(FuseFs *fs, const Node *n)
{
        uint64_t id = fusefs_id(fs, n), now = now_usec();

        for (Walk *w = n->type == NODE_FILE ? fs->walks : NULL; w; w = w->next) {
                if (now - w->usec > KEEP_REMOVED_USEC) {
                        w->removed = content_unref(w->removed);
                } else if (w->id == id && !w->removed) {
                        w->removed = content_ref(n->content);
                        fusefs_fill_attr(fs, n, 0, &w->attr);
                        w->attr.st_nlink = 0;
                }
        }
}

Content *walk_recall(FuseFs *fs, const Walk *w, struct stat *ret)
{
        const Node *n;

        if (w->removed) {
                *ret = w->attr;
                return w->removed;
        }
        /*
         * The node id no longer exists, because its draft of the file or the whole tree was discarded. If the kernel
         * has used up its one retry, find the file by its name instead.
         */
        n = w->is_retry ? fusefs_named(fs, w->dir, w->name) : NULL;
        if (!n || n->type != NODE_FILE)
                return NULL;
        fusefs_fill_attr(fs, n, 0, ret);
        ret->st_ino = w->id;
        return n->content;
}

void walks_free(FuseFs *fs)
{
        while (fs->walks) {
                Walk *w = fs->walks;

                fs->walks = w->next;
                walk_end(w);
                free(w);
        }
}
