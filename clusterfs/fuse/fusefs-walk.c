/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The last file that each thread has looked up. A system call reaches us as several requests, a lookup by name and then
 * others by id, and the file can be replaced between them. ESTALE makes the kernel start over, but only once. So we
 * remember the name, the last version of the file if it was removed, and whether the kernel has used up its retry.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/str.h"
#include "clusterfs/fuse/fusefs-parts.h"

#define WALKS_MAX 1024u
/* Most lookups are never followed by open(); they must not keep removed files in memory. */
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

/*
 * The thread's entry, moved to the front; the least recently used one makes room. All threads outside our PID
 * namespace have the number 0, and get an entry for each file.
 */
static Walk *walk_get(FuseFs *fs, pid_t pid, uint64_t id)
{
        Walk **at = &fs->walks, *w;

        for (unsigned n = 1; *at && n < WALKS_MAX; n++, at = &(*at)->next)
                if ((*at)->pid == pid && (pid != 0 || (*at)->id == id || (*at)->id == 0))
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

void walk_found(FuseFs *fs, pid_t pid, const Node *n)
{
        uint64_t id = fusefs_id(fs, n);
        Walk *w = walk_get(fs, pid, id);

        if (!w)
                return;
        if (w->missed_usec || (w->id && (w->dir != fusefs_id(fs, n->parent) || !str_eq(w->name, n->name))))
                walk_end(w); /* another system call */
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
        w->is_ordered = false; /* no open() may follow, and it must not count for a later one */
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
        /* The id went with a draft or with the whole tree. */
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
