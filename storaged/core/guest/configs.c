/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The files are read in small batches, because leases wait for the same thread. A file whose size and time are the same
 * is not read again. The cluster file systems count that time in whole seconds, on the writer's clock, so a text is
 * trusted only after it was read again when that second was certainly over.
 */
#include "core/guest/configs.h"

#include "base/clock.h"
#include "base/strmap.h"
#include "core/config/guest-files.h"
#include "wire/config/guestconf.h"

#define BATCH 32
#define SETTLED_USEC (2 * USEC_PER_SEC)
#define UNUSED_USEC (600 * USEC_PER_SEC)

typedef struct Text {
        char *data; /* NULL: there is none */
        size_t len;
        FsSeen seen;
} Text;

typedef struct Cached {
        StrMapEntry entry;
        LIST_ENTRY(Cached) others;
        char *path;
        Text text;
        uint64_t first_usec, used_usec; /* when it was first seen in this state, and last needed */
        bool is_settled;
} Cached;

struct GuestCache {
        StrMap by_path;
        LIST_HEAD(, Cached) all;
};

typedef struct Item {
        GuestFile file;
        char node[GUEST_NODE_MAX]; /* if it has migrated since it was listed */
        char *path;
        Text text; /* before it is read: a copy from the cache, or none */
        int result;
} Item;

typedef struct Batch {
        Item items[BATCH];
        size_t n;
        uint64_t begun_usec;
} Batch;

typedef struct Listing {
        const char *node;
        GuestFiles files;
        Text mappings;
} Listing;

/* --- the cache */

static void forget_unused(struct GuestCache *cache, uint64_t before_usec)
{
        for (Cached *next, *e = LIST_FIRST(&cache->all); e; e = next) {
                next = LIST_NEXT(e, others);
                if (e->used_usec + UNUSED_USEC > before_usec)
                        continue;
                strmap_remove(&cache->by_path, &e->entry);
                LIST_REMOVE(e, others);
                free(e->text.data);
                free(e->path);
                free(e);
        }
}

void inventory_end(Core *c)
{
        if (!c->guests)
                return;
        forget_unused(c->guests, UINT64_MAX);
        strmap_deinit(&c->guests->by_path);
        free(TAKE(c->guests));
}

static bool is_same(const FsSeen *a, const FsSeen *b)
{
        return a->inode == b->inode && a->bytes == b->bytes && a->mtime_ns == b->mtime_ns;
}

static void recall(const struct GuestCache *cache, Item *item)
{
        const Cached *e = strmap_get(&cache->by_path, item->path);

        if (!e || !e->is_settled)
                return;
        item->text = e->text;
        item->text.data = malloc(e->text.len + 1);
        if (item->text.data)
                memcpy(item->text.data, e->text.data, e->text.len + 1);
}

/* Takes the item's text. Without memory, the file is just read again. */
static void remember(struct GuestCache *cache, Item *item, uint64_t read_usec)
{
        Cached *e = strmap_get(&cache->by_path, item->path);
        bool is_unchanged = e && is_same(&e->text.seen, &item->text.seen);

        if (!e && (e = calloc(1, sizeof(*e)))) {
                e->path = TAKE(item->path);
                strmap_add(&cache->by_path, &e->entry, e->path, e);
                LIST_INSERT_HEAD(&cache->all, e, others);
        }
        if (!e)
                return;
        e->used_usec = now_usec();
        if (!is_unchanged)
                e->first_usec = e->used_usec;
        e->is_settled = read_usec >= e->first_usec + SETTLED_USEC;
        free(e->text.data);
        e->text = item->text;
        item->text.data = NULL;
}

/* --- in a thread */

static int read_text(const char *path, Text *t)
{
        FsSeen seen = { 0 };
        int r = fs_look(path, &seen);

        if (r < 0 || (t->data && is_same(&seen, &t->seen)))
                return r;
        free(TAKE(t->data));
        t->seen = seen;
        return fs_read_file(path, GUESTCONF_SIZE_MAX, &t->data, &t->len);
}

static int list_run(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        Listing *l = data;
        int r = guest_files_list(&c->paths, l->node, &l->files);

        if (r < 0)
                return error_set(err, r, "can't list the guests in %s/nodes: %s", c->paths.cluster, fs_strerror(r));
        if (l->files.files.n == 0)
                return 0;
        r = str_printf(&path, "%s/mapping/directory.cfg", c->paths.cluster);
        if (r >= 0)
                r = fs_read_file(path, GUESTCONF_SIZE_MAX, &l->mappings.data, &l->mappings.len);
        return r < 0 && r != -ENOENT ? error_set(err, r, "can't read %s: %s", path ?: "a file", fs_strerror(r)) : 0;
}

static int read_item(const Paths *p, Item *item)
{
        int r = read_text(item->path, &item->text);

        if (r != -ENOENT)
                return r;
        r = guests_find_node(p, GUESTS_READ, item->file.vmid, NULL, item->node, NULL);
        if (r < 0)
                return r;
        item->file.node = item->node;
        free(TAKE(item->path));
        r = guest_file_path(p, &item->file, &item->path);
        return r < 0 ? r : read_text(item->path, &item->text);
}

static int read_run(Core *c, void *data, struct storaged_error *err)
{
        Batch *b = data;

        (void) err;
        for (size_t i = 0; i < b->n; i++) {
                bool is_hanging = i > 0 && b->items[i - 1].result == -ETIMEDOUT;

                b->items[i].result = is_hanging ? -ETIMEDOUT : read_item(&c->paths, &b->items[i]);
        }
        return 0;
}

/* --- guests */

static int resolve_mappings(const Text *mappings, Guest *g)
{
        GUEST_EACH_NEED (n, g) {
                const char *id = n->path && mappings->data ? str_skip(n->path, GUESTCONF_MAPPING) : NULL;
                char *path = NULL;
                int r = id ? guestconf_find_mapping(mappings->data, mappings->len, id, g->node, &path) : -ENOENT;

                if (r == -ENOENT)
                        continue;
                if (r < 0)
                        return r;
                free(n->path);
                n->path = path;
        }
        return 0;
}

static int add_guest(const Listing *l, const Item *item, bool is_pve, Inventory *v)
{
        AUTO(guest_deinit)
        Guest g = { .vmid = item->file.vmid,
                    .node = strdup(item->file.node),
                    .is_container = item->file.is_container,
                    .owner = is_pve || item->file.is_container ? GUEST_PVE : GUEST_QEMU };
        int r = g.node ? str_printf(&g.id, "%u", item->file.vmid) : -ENOMEM;

        if (r >= 0)
                r = guestconf_read(item->text.data, item->text.len, &g);
        if (r >= 0)
                r = resolve_mappings(&l->mappings, &g);
        return r < 0 ? r : inventory_add(v, &g);
}

static void batch_freep(Batch **b)
{
        for (size_t i = 0; *b && i < (*b)->n; i++) {
                free((*b)->items[i].path);
                free((*b)->items[i].text.data);
        }
        free(*b);
}

static int add_batch(Job *j, const Listing *l, size_t first, Inventory *v, struct storaged_error *err)
{
        AUTO(batch_freep) Batch *b = calloc(1, sizeof(*b));
        Core *c = job_get_core(j);
        bool is_pve = inventory_has_file(c, GUEST_QM);
        int r = b ? 0 : -ENOMEM;

        while (r >= 0 && b->n < BATCH && first + b->n < l->files.files.n) {
                Item *item = &b->items[b->n];

                item->file = l->files.files.items[first + b->n++];
                r = guest_file_path(&c->paths, &item->file, &item->path);
                if (r >= 0)
                        recall(c->guests, item);
        }
        if (r < 0)
                return error_set(err, r, "out of memory");
        b->begun_usec = now_usec();
        r = job_aside(j, read_run, b, err);
        for (Item *item = b->items; r >= 0 && item < b->items + b->n; item++) {
                if (item->result == -ENOENT || (l->node && !str_eq(item->file.node, l->node)))
                        continue;
                r = item->result < 0 ? item->result : add_guest(l, item, is_pve, v);
                if (r < 0)
                        return error_set(err, r, "can't read the configuration of guest %u on node '%s': %s",
                                         item->file.vmid, item->file.node, fs_strerror(r));
                remember(c->guests, item, b->begun_usec);
        }
        return r;
}

static void listing_deinit(Listing *l)
{
        guest_files_deinit(&l->files);
        free(l->mappings.data);
}

int job_read_configs(Job *j, const char *node, Inventory *ret, struct storaged_error *err)
{
        AUTO(listing_deinit) Listing l = { .node = node };
        Core *c = job_get_core(j);
        int r;

        if (!c->guests && !(c->guests = calloc(1, sizeof(*c->guests))))
                return error_set(err, -ENOMEM, "out of memory");
        r = job_aside(j, list_run, &l, err);
        for (size_t first = 0; r >= 0 && first < l.files.files.n; first += BATCH)
                r = add_batch(j, &l, first, ret, err);
        forget_unused(c->guests, now_usec());
        return r;
}
