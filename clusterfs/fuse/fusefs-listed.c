/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets the kernel cache the names and attributes from a directory listing (--cache-listings), and invalidates them when
 * a file changes.
 *
 * We invalidate only attributes, because that never blocks. Invalidating a name could deadlock: it takes the
 * directory's lock, which may be held by a request that waits for us.
 *
 * To make that sufficient, a listing gives each file an "alias". An alias is an additional FUSE node id that stands for
 * "this file under this name". When the file changes, we invalidate the attributes of its aliases, and the kernel asks
 * for them again. If the name is gone, we answer ESTALE, which makes the kernel look the path up again.
 *
 * An alias serves only stat(). An attempt to open or change it also returns ESTALE. The lookup that follows finds the
 * file's own id, whose name is never cached. So writers and flock() never depend on a cached name.
 *
 * An invalidation would be lost if it reached the kernel before the kernel has processed the listing. To detect this,
 * each reply to a listing ends with a newly created alias, the "marker". Once the kernel knows the marker, or has
 * forgotten it again, the kernel has processed the whole reply.
 *
 * Until then we postpone the invalidation, and must keep the kernel from resolving paths through the directory. We do
 * so by delaying requests for the directory's attributes, which each path walk needs to check permissions.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/str.h"
#include "clusterfs/fuse/fusefs-parts.h"

#define ALIAS_BASE (UINT64_C(1) << 63)
#define BUCKETS 4096u
#define RENEW_USEC (LISTED_TIMEOUT * USEC_PER_SEC / 2)
#define REPEAT_USEC (USEC_PER_MSEC / 2)
/* The longest wait for the kernel to process a listing. The kernel needs only CPU time, so this is a safety limit. */
#define IN_FLIGHT_MAX_USEC (10 * USEC_PER_SEC)
/*
 * After a file was opened through an alias (the node id that a listing gave it), listings give it no alias for this
 * long, because an alias makes open() slower.
 */
#define OPENED_USEC (30 * USEC_PER_SEC)

typedef struct Alias Alias;

struct Alias {
        Alias *next_by_id, *next_by_ino, *next_postponed;
        uint64_t id, dir; /* the FUSE node ids of the alias and of its directory */
        uint64_t ino;
        uint32_t generation;
        uint64_t listed_usec, postponed_usec; /* postponed_usec is 0 if no invalidation is outstanding */
        uint64_t opened_as; /* the file's own node id, if the kernel opened this alias without a name to look up */
        uint64_t n_lookups; /* the kernel's references */
        /*
         * The id of the last alias in the latest listing reply that contained this alias. Once the kernel knows that
         * id, it has processed the whole reply.
         */
        uint64_t marker;
        bool is_known; /* for the last alias of a listing reply: the kernel has received this alias */
        bool is_gone;  /* the file has lost this name; stays set even if the name returns */
        char name[];
};

typedef struct HeldRequest {
        fuse_req_t req;
        uint64_t dir;
} HeldRequest;

struct Listed {
        Alias *by_id[BUCKETS], *by_ino[BUCKETS], *postponed;
        uint64_t no_alias_until[BUCKETS]; /* indexed by a hash of the inode; a collision only costs speed */
        uint64_t n_issued;
        VEC(HeldRequest) held;
        sd_event_source *repeat;
};

bool listed_is_alias(uint64_t id)
{
        return id >> 62 == ALIAS_BASE >> 62;
}

static Alias *find(const Listed *l, uint64_t id)
{
        Alias *a = l->by_id[id % BUCKETS];

        while (a && a->id != id)
                a = a->next_by_id;
        return a;
}

/* Returns the alias's file, or NULL if the file no longer has the alias's name. */
static const Node *file_of(FuseFs *fs, Alias *a)
{
        const Node *n = a->is_gone ? NULL : fusefs_named(fs, a->dir, a->name);

        a->is_gone = !n || n->ino != a->ino || n->generation != a->generation;
        return a->is_gone ? NULL : n;
}

/* Returns whether the kernel has processed every directory listing that contains the alias `a`. */
static bool has_arrived(FuseFs *fs, const Alias *a)
{
        Alias *marker = find(fs->listed, a->marker);

        if (marker && !marker->is_known)
                marker->is_known = fusefs_invalidate(fs, marker->id) != -ENOENT;
        return !marker || marker->is_known;
}

static Alias *newest_alias(FuseFs *fs, const Node *n)
{
        Alias *a = fs->listed->by_ino[n->ino % BUCKETS];

        while (a && a->ino != n->ino)
                a = a->next_by_ino;
        return a && !a->is_gone && a->generation == n->generation ? a : NULL;
}

static Alias *alias_new(FuseFs *fs, const Node *n)
{
        Listed *l = fs->listed;
        size_t size = strlen(n->name) + 1;
        Alias *a = calloc(1, sizeof(*a) + size);

        if (!a)
                return NULL;
        a->id = ALIAS_BASE + l->n_issued++;
        a->dir = fusefs_id(fs, n->parent);
        a->ino = n->ino;
        a->generation = n->generation;
        memcpy(a->name, n->name, size);
        a->next_by_id = l->by_id[a->id % BUCKETS];
        a->next_by_ino = l->by_ino[a->ino % BUCKETS];
        l->by_id[a->id % BUCKETS] = l->by_ino[a->ino % BUCKETS] = a;
        return a;
}

/*
 * Returns the alias (an additional node id that the kernel may cache) under which to list the file. Returns NULL if the
 * kernel should not cache the file, or has cached it already.
 */
static Alias *alias_to_list(FuseFs *fs, const Node *n, uint64_t now, bool is_marker)
{
        Alias *a;

        if (n->type != NODE_FILE || now < fs->listed->no_alias_until[n->ino % BUCKETS])
                return NULL;
        a = newest_alias(fs, n);
        if (a && now - a->listed_usec < RENEW_USEC)
                return NULL;
        /* Give an open file no alias, because the new node id would make the kernel show the open file as deleted. */
        if (fusefs_is_open(fs, fusefs_id(fs, n)))
                return NULL;
        /*
         * Give private files no alias. Sandboxes hide keys by mounting over them, and a new node id for the name would
         * detach those mounts.
         */
        if (node_is_private(n))
                return NULL;
        /* Reuse the alias if possible. A new id makes the kernel replace its inode, which costs as much as a lookup. */
        if (!a || is_marker || a->postponed_usec)
                return alias_new(fs, n);
        return has_arrived(fs, a) ? a : alias_new(fs, n);
}

void listed_add(FuseFs *fs, ListedEntry *entries, size_t n)
{
        uint64_t now = now_usec(), marker = 0;

        while (n-- > 0) {
                Alias *a = entries[n].node ? alias_to_list(fs, entries[n].node, now, marker == 0) : NULL;

                if (!a)
                        continue;
                marker = marker ? marker : a->id;
                a->marker = marker;
                a->listed_usec = now;
                a->n_lookups++;
                entries[n].alias = a->id;
        }
}

void listed_forget(FuseFs *fs, uint64_t id, uint64_t n_lookups)
{
        Listed *l = fs->listed;
        Alias *a = find(l, id), **at;

        if (!a)
                return;
        if (a->n_lookups > n_lookups) {
                a->n_lookups -= n_lookups;
                return;
        }
        for (at = &l->by_id[id % BUCKETS]; *at != a;)
                at = &(*at)->next_by_id;
        *at = a->next_by_id;
        for (at = &l->by_ino[a->ino % BUCKETS]; *at != a;)
                at = &(*at)->next_by_ino;
        *at = a->next_by_ino;
        if (a->postponed_usec) {
                for (at = &l->postponed; *at != a;)
                        at = &(*at)->next_postponed;
                *at = a->next_postponed;
        }
        free(a);
}

static void repeat_later(Listed *l)
{
        (void) sd_event_source_set_time(l->repeat, now_usec() + REPEAT_USEC);
        (void) sd_event_source_set_enabled(l->repeat, SD_EVENT_ONESHOT);
}

/* Invalidates the alias's attributes. Returns false if the invalidation has to be repeated. */
static bool try_invalidate(FuseFs *fs, const Alias *a)
{
        bool is_final = has_arrived(fs, a);

        (void) fusefs_invalidate(fs, a->id);
        return is_final;
}

static void invalidate(FuseFs *fs, Alias *a)
{
        Listed *l = fs->listed;

        (void) file_of(fs, a);
        if (a->postponed_usec || try_invalidate(fs, a))
                return;
        if (!l->postponed)
                repeat_later(l);
        a->postponed_usec = now_usec();
        a->next_postponed = l->postponed;
        l->postponed = a;
        (void) fusefs_invalidate(fs, a->dir);
}

void listed_invalidate(FuseFs *fs, uint64_t ino)
{
        for (Alias *a = fs->listed->by_ino[ino % BUCKETS]; a; a = a->next_by_ino)
                if (a->ino == ino)
                        invalidate(fs, a);
}

void listed_invalidate_all(FuseFs *fs)
{
        for (size_t i = 0; i < BUCKETS; i++)
                for (Alias *a = fs->listed->by_id[i]; a; a = a->next_by_id)
                        invalidate(fs, a);
}

bool listed_is_blocked(const FuseFs *fs, uint64_t dir)
{
        for (const Alias *a = fs->listed->postponed; a; a = a->next_postponed)
                if (a->dir == dir)
                        return true;
        return false;
}

void listed_hold(fuse_req_t req, uint64_t dir)
{
        Listed *l = fusefs_of(req)->listed;

        if (VEC_PUSH(&l->held, ((HeldRequest) { req, dir })) < 0)
                (void) fuse_reply_err(req, ENOMEM);
}

static int on_repeat(sd_event_source *s, uint64_t usec, void *userdata)
{
        FuseFs *fs = userdata;
        Listed *l = fs->listed;
        size_t n_held = 0;

        (void) s, (void) usec;
        for (Alias **at = &l->postponed; *at;) {
                Alias *a = *at;

                if (!try_invalidate(fs, a) && now_usec() - a->postponed_usec < IN_FLIGHT_MAX_USEC) {
                        at = &a->next_postponed;
                        continue;
                }
                a->postponed_usec = 0;
                *at = a->next_postponed;
        }
        for (size_t i = 0; i < l->held.n; i++) {
                HeldRequest h = l->held.items[i];

                if (listed_is_blocked(fs, h.dir))
                        l->held.items[n_held++] = h;
                else
                        fusefs_do_getattr(h.req, h.dir, NULL);
        }
        l->held.n = n_held;
        if (l->postponed)
                repeat_later(l);
        return 0;
}

uint64_t listed_resolve(FuseFs *fs, uint64_t id)
{
        Alias *a = find(fs->listed, id);
        const Node *n = a ? file_of(fs, a) : NULL;

        if (n)
                return fusefs_id(fs, n);
        return a && fusefs_is_open(fs, a->opened_as) ? a->opened_as : 0;
}

uint64_t listed_use(fuse_req_t req, uint64_t id, bool to_open)
{
        FuseFs *fs = fusefs_of(req);
        Walk *w = walk_of(fs, fuse_req_ctx(req)->pid);
        Alias *a = find(fs->listed, id);

        if (!a)
                return 0;
        fs->listed->no_alias_until[a->ino % BUCKETS] = now_usec() + OPENED_USEC;
        if (!to_open && fusefs_is_open(fs, a->opened_as))
                return a->opened_as;
        if (!w || w->pid == 0 || w->refused != id)
                return 0;
        /*
         * Accept the alias in place of the file. The kernel has retried after our ESTALE without a lookup, so it has no
         * name to look up, as with O_PATH or a bind mount.
         */
        walk_end(w);
        a->opened_as = listed_resolve(fs, id);
        return a->opened_as;
}

int listed_init(FuseFs *fs)
{
        fs->listed = calloc(1, sizeof(*fs->listed));
        if (!fs->listed)
                return -ENOMEM;
        return sd_event_add_time(fs->event, &fs->listed->repeat, CLOCK_MONOTONIC, UINT64_MAX, 1, on_repeat, fs);
}

void listed_deinit(FuseFs *fs)
{
        Listed *l = fs->listed;

        if (!l)
                return;
        for (size_t i = 0; i < l->held.n; i++)
                (void) fuse_reply_err(l->held.items[i].req, ENOTCONN);
        VEC_DEINIT(&l->held);
        for (size_t i = 0; i < BUCKETS; i++)
                while (l->by_id[i])
                        listed_forget(fs, l->by_id[i]->id, UINT64_MAX);
        (void) sd_event_source_disable_unref(l->repeat);
        free(TAKE(fs->listed));
}
