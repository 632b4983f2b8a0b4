/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Caches the guests' configuration files in memory. pmxcfs and clusterfs count changes in the file .version, and list a
 * version for each guest in .vmlist, so only changed files are read.
 *
 * The files are read in small batches, because operations on leases wait for the same I/O thread. .vmlist is read
 * before the files, so a cached text is never older than the version that is stored with it.
 */
#include "modules/guest/configs.h"

#include <inttypes.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/guard.h"
#include "base/macro.h"
#include "base/strmap.h"
#include "base/try.h"
#include "core/config/guest-files.h"
#include "modules/guest/module-state.h"
#include "wire/config/guestconf.h"

#define BATCH 32
#define UNUSED_USEC (600 * USEC_PER_SEC)
#define KEY_SIZE (GUEST_NODE_MAX + 16)

typedef struct Text {
        char *data; /* NULL if the file does not exist */
        size_t len;
} Text;

typedef struct Cached {
        StrMapEntry entry;
        LIST_ENTRY(Cached) others;
        char *key;
        char *node; /* the guest's node, which may have changed since the guest was listed */
        Text text;
        GuestStamp stamp;
        uint64_t version, used_usec;
} Cached;

/* A list of guests' files that jobs share. A job may keep using a list that is no longer the latest. */
typedef struct SharedList {
        unsigned n_users;
        GuestStamp stamp;
        GuestFiles files;
} SharedList;

struct GuestCache {
        StrMap by_key;
        LIST_HEAD(, Cached) all;
        SharedList *list; /* the latest list, or NULL */
};

typedef struct Item {
        GuestFile file;
        char node[GUEST_NODE_MAX];
        Text text;
        int result;
} Item;

typedef struct Batch {
        Item items[BATCH];
        size_t n;
} Batch;

typedef struct Reading {
        const char *node;  /* limits the reading to this node's guests; NULL for all */
        SharedList *list;  /* the list in use, which at first is the cached one or NULL */
        SharedList *newer; /* a newer list that the I/O thread has read */
        Text mappings;
} Reading;

/* --- caching the contents of configuration files */

static SharedList *list_share(SharedList *l)
{
        if (l)
                l->n_users++;
        return l;
}

static void list_release(SharedList *l)
{
        if (!l || --l->n_users > 0)
                return;
        guest_files_deinit(&l->files);
        free(l);
}

static void forget_unused(struct GuestCache *cache, uint64_t before_usec)
{
        for (Cached *next, *e = LIST_FIRST(&cache->all); e; e = next) {
                next = LIST_NEXT(e, others);
                if (e->used_usec + UNUSED_USEC > before_usec)
                        continue;
                strmap_remove(&cache->by_key, &e->entry);
                LIST_REMOVE(e, others);
                free(e->text.data);
                free(e->node);
                free(e->key);
                free(e);
        }
}

void inventory_end(Core *c)
{
        if (!guest_module_state(c)->guests)
                return;
        forget_unused(guest_module_state(c)->guests, UINT64_MAX);
        strmap_deinit(&guest_module_state(c)->guests->by_key);
        list_release(guest_module_state(c)->guests->list);
        free(TAKE(guest_module_state(c)->guests));
}

static Cached *find(struct GuestCache *cache, const GuestFile *file, char key[static KEY_SIZE])
{
        (void) snprintf(key, KEY_SIZE, "%" PRIu32 "/%d/%s", file->vmid, file->is_container, file->node);
        return strmap_get(&cache->by_key, key);
}

static bool is_current(struct GuestCache *cache, const SharedList *l, const GuestFile *file, uint64_t now)
{
        char key[KEY_SIZE];
        Cached *e = find(cache, file, key);

        if (e)
                e->used_usec = now;
        return e && file->version > 0 && e->version == file->version && e->stamp.started == l->stamp.started &&
               e->stamp.tree == l->stamp.tree;
}

/* Stores a file in the cache, and takes the item's text. */
static int remember(struct GuestCache *cache, const SharedList *l, Item *item)
{
        char key[KEY_SIZE];
        Cached *e = find(cache, &item->file, key);

        if (!e) {
                e = xcalloc(1, sizeof(*e));
                e->key = xstrdup(key);
                strmap_add(&cache->by_key, &e->entry, e->key, e);
                LIST_INSERT_HEAD(&cache->all, e, others);
        }
        str_assign(&e->node, item->node[0] ? item->node : item->file.node);
        free(e->text.data);
        e->text = (Text) { TAKE(item->text.data), item->text.len };
        e->stamp = l->stamp;
        e->version = e->text.data && !item->node[0] ? item->file.version : 0;
        e->used_usec = now_usec();
        return 0;
}

/* --- listing and reading the files, in the I/O thread */

static int list_files(const Paths *p, Reading *g)
{
        GuestStamp stamp;
        int r = TRY(guest_files_get_stamp(p, &stamp));

        if (g->list && memcmp(&stamp, &g->list->stamp, sizeof(stamp)) == 0)
                return r;
        g->newer = list_share(xcalloc(1, sizeof(*g->newer)));
        if (!g->newer)
                return -ENOMEM;
        r = stamp.changes > 0 ? guest_files_list_versions(p, &stamp, &g->newer->files) : -EOPNOTSUPP;
        if (r == -EOPNOTSUPP)
                return guest_files_list(p, g->node, &g->newer->files);
        g->newer->stamp = stamp;
        return r;
}

static int list_run(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        Reading *g = data;
        int r = list_files(&c->paths, g);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_LIST_GUESTS_NODES, "can't list the guests in %s/nodes: %s"),
                                 c->paths.cluster, fs_strerror(r));
        if ((g->newer ?: g->list)->files.files.n == 0)
                return 0;
        path = xasprintf("%s/mapping/directory.cfg", c->paths.cluster);
        r = fs_read_file(path, GUESTCONF_SIZE_MAX, &g->mappings.data, &g->mappings.len);
        return r < 0 && r != -ENOENT
                       ? error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), path ?: "a file", fs_strerror(r))
                       : 0;
}

static int read_text(const Paths *p, const GuestFile *file, Text *t)
{
        AUTO(freep) char *path = NULL;

        TRY(guest_file_path(p, file, &path));
        return fs_read_file(path, GUESTCONF_SIZE_MAX, &t->data, &t->len);
}

static int read_item(const Paths *p, Item *item)
{
        GuestFile moved = item->file;
        int r = read_text(p, &item->file, &item->text);

        if (r != -ENOENT)
                return r;
        moved.node = item->node;
        TRY(guests_find_node(p, GUESTS_READ, moved.vmid, NULL, item->node, NULL));
        return read_text(p, &moved, &item->text);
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

/* --- parsing the cached files into guests */

static int report(const GuestFile *file, int r, struct storaged_error *err)
{
        return error_set(
                err, r, MSG(CANNOT_READ_CONFIG_GUEST_NODE, "can't read the configuration of guest %u on node '%s': %s"),
                file->vmid, file->node, guestconf_strerror(r));
}

static bool is_wanted(const Reading *g, const char *node)
{
        return !g->node || str_eq(g->node, node);
}

static void batch_freep(Batch **b)
{
        for (size_t i = 0; *b && i < (*b)->n; i++)
                free((*b)->items[i].text.data);
        free(*b);
}

/* Reads the next few files that have changed, beginning at *next. */
static int read_batch(Job *j, const Reading *g, size_t *next, struct storaged_error *err)
{
        AUTO(batch_freep) Batch *b = xcalloc(1, sizeof(*b));
        struct GuestCache *cache = guest_module_state(job_get_core(j))->guests;
        uint64_t now = now_usec();
        int r;

        for (; b->n < BATCH && *next < g->list->files.files.n; ++*next) {
                const GuestFile *file = &g->list->files.files.items[*next];

                if (is_wanted(g, file->node) && !is_current(cache, g->list, file, now))
                        b->items[b->n++].file = *file;
        }
        r = TRY(b->n > 0 ? job_in_io_thread(j, read_run, b, err) : 0);
        for (Item *item = b->items; item < b->items + b->n; item++) {
                r = item->result < 0 && item->result != -ENOENT ? item->result : remember(cache, g->list, item);
                if (r < 0)
                        return report(&item->file, r, err);
        }
        return r;
}

static int resolve_mappings(const Text *mappings, Guest *g)
{
        GUEST_EACH_DISK_REF (n, g) {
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

static int add_guest(const Text *mappings, const GuestFile *file, const Cached *e, bool is_pve, Inventory *v)
{
        AUTO(guest_deinit)
        Guest g = { .vmid = file->vmid,
                    .node = xstrdup(e->node),
                    .is_container = file->is_container,
                    .owner = is_pve || file->is_container ? GUEST_PVE : GUEST_QEMU };

        if (!g.node)
                return -ENOMEM;
        g.id = xasprintf("%u", file->vmid);
        TRY(guestconf_read(e->text.data, e->text.len, &g));
        TRY(resolve_mappings(mappings, &g));
        return inventory_add(v, &g);
}

/* Tells whether a configuration may refer to the volume. A virtiofs mapping may, since its path is in another file. */
static bool may_name(const Text *t, const char *volid)
{
        const char *name = volid_get_file_name(volid);

        return strlen(t->data) < t->len || strcasestr(t->data, name) || strstr(t->data, "virtiofs");
}

static int add_guests(Core *c, const Reading *g, const char *volid, Inventory *ret, struct storaged_error *err)
{
        bool is_pve = inventory_has_file(c, GUEST_QM);

        VEC_EACH (file, &g->list->files.files) {
                char key[KEY_SIZE];
                const Cached *e;
                int r;

                if (!is_wanted(g, file->node))
                        continue;
                e = find(guest_module_state(c)->guests, file, key);
                if (!e) /* the cache has dropped the entry while this job waited */
                        return report(file, -ETIMEDOUT, err);
                if (!e->text.data || !is_wanted(g, e->node))
                        continue;
                if (volid && !may_name(&e->text, volid))
                        continue;
                r = add_guest(&g->mappings, file, e, is_pve, ret);
                if (r < 0)
                        return report(file, r, err);
        }
        return 0;
}

static void reading_deinit(Reading *g)
{
        list_release(g->list);
        list_release(g->newer);
        free(g->mappings.data);
}

int job_read_configs_naming(Job *j, const char *node, const char *volid, Inventory *ret, struct storaged_error *err)
{
        AUTO(reading_deinit) Reading g = { .node = node };
        Core *c = job_get_core(j);
        int r;

        if (!guest_module_state(c)->guests &&
            !(guest_module_state(c)->guests = xcalloc(1, sizeof(*guest_module_state(c)->guests))))
                return error_oom(err);
        g.list = list_share(guest_module_state(c)->guests->list);
        r = TRY(job_in_io_thread(j, list_run, &g, err));
        if (g.newer) {
                list_release(g.list);
                g.list = TAKE(g.newer);
                list_release(guest_module_state(c)->guests->list);
                guest_module_state(c)->guests->list = g.list->stamp.changes > 0 ? list_share(g.list) : NULL;
        }
        for (size_t next = 0; r >= 0 && next < g.list->files.files.n;)
                r = read_batch(j, &g, &next, err);
        if (r >= 0 && ret)
                r = add_guests(c, &g, volid, ret, err);
        if (!node)
                forget_unused(guest_module_state(c)->guests, now_usec());
        return r;
}

int job_read_configs(Job *j, const char *node, Inventory *ret, struct storaged_error *err)
{
        return job_read_configs_naming(j, node, NULL, ret, err);
}

static int read_ahead(Job *j, void *data, struct storaged_error *err)
{
        (void) data;
        return guard_covers(job_get_core(j)->paths.cluster) ? job_read_configs_naming(j, NULL, NULL, NULL, err) : 0;
}

const BackgroundTask configs_background_task = {
        .name = "read", .id = "guests", .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS, .run = read_ahead
};
