/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * For each kind of search, the index has a sorted array of keys with the positions of their entries. A volume's key is
 * its file name, which all ids of that volume have in common.
 */
#include "modules/guest/inventory-index.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/macro.h"

#define N_SEARCHES (HA_VOLUMES_BY_VOLUME + 1)
#define ANY_KEY "" /* the key of an entry that every search has to visit */

typedef struct Key {
        char *text;
        size_t position;
} Key;

typedef struct Keys {
        VEC(Key) all;
        size_t n_indexed; /* the length of the inventory's list when the index was built */
} Keys;

struct InventoryIndex {
        Keys of[N_SEARCHES];
};

static int compare_keys(const void *a, const void *b)
{
        const Key *x = a, *y = b;
        int order = strcmp(x->text, y->text);

        if (order != 0)
                return order;
        return (x->position > y->position) - (x->position < y->position);
}

/* --- building the index */

static void add_key(Keys *keys, const char *text, size_t position)
{
        if (text)
                VEC_APPEND(&keys->all, ((Key) { xstrdup(text), position }));
}

/*
 * Adds each volume of which the file may be a snapshot, according to file_is_snapshot_of(). The names of snapshots and
 * volumes may contain the separator, so each separator is tried.
 */
static void add_owners_of_snapshot(Keys *keys, const char *file, size_t position)
{
        const char *rest = str_skip(file, "snap-"), *lv = str_skip(file, "snap_");

        for (const char *at = rest; at && (at = strchr(at, '-')); at++)
                add_key(keys, at + 1, position);
        for (const char *at = lv; at && (at = strchr(at, '_')); at++) {
                AUTO(freep) char *owner = xasprintf("%.*s.qcow2", (int) (at - lv), lv);

                add_key(keys, owner, position);
        }
}

static void add_volume(Keys *keys, const char *volid, size_t position)
{
        add_key(keys, volid_get_file_name(volid), position);
        add_owners_of_snapshot(keys, volid_get_file_name(volid), position);
}

/* Adds each volume for which disk_ref_is_on() or disk_ref_is_on_snapshot_of() may be true. */
static void add_disk_ref(Keys *keys, const DiskRef *n, size_t position)
{
        const bool may_contain_any = n->volid ? n->role == DISK_REF_DIRECTORY : n->role == DISK_REF_UNKNOWN;

        if (may_contain_any)
                add_key(keys, ANY_KEY, position);
        if (n->volid)
                add_volume(keys, n->volid, position);
        VEC_EACH (alias, &n->aliases)
                add_volume(keys, *alias, position);
}

static void add_guest(struct InventoryIndex *index, const Guest *g, size_t position)
{
        add_key(&index->of[GUESTS_BY_NAME], g->id, position);
        add_key(&index->of[GUESTS_BY_NAME], g->name, position);
        add_key(&index->of[GUESTS_BY_NAME], g->uuid, position);
        if (g->is_unasked && g->owner == GUEST_LIBVIRT)
                add_key(&index->of[UNASKED_DOMAINS], ANY_KEY, position);
        GUEST_EACH_DISK_REF (n, g)
                add_disk_ref(&index->of[GUESTS_BY_VOLUME], n, position);
}

static void finish(Keys *keys, size_t n_indexed)
{
        keys->n_indexed = n_indexed;
        if (keys->all.n > 0)
                qsort(keys->all.items, keys->all.n, sizeof(Key), compare_keys);
}

void inventory_index_build(Inventory *v)
{
        struct InventoryIndex *index = xcalloc(1, sizeof(*index));

        for (size_t i = 0; i < v->guests.n; i++)
                add_guest(index, &v->guests.items[i], i);
        for (size_t i = 0; i < v->overlays.n; i++)
                add_disk_ref(&index->of[OVERLAYS_BY_VOLUME], &v->overlays.items[i], i);
        for (size_t i = 0; i < v->ha_volumes.n; i++)
                add_volume(&index->of[HA_VOLUMES_BY_VOLUME], v->ha_volumes.items[i].volid, i);
        finish(&index->of[GUESTS_BY_VOLUME], v->guests.n);
        finish(&index->of[GUESTS_BY_NAME], v->guests.n);
        finish(&index->of[UNASKED_DOMAINS], v->guests.n);
        finish(&index->of[OVERLAYS_BY_VOLUME], v->overlays.n);
        finish(&index->of[HA_VOLUMES_BY_VOLUME], v->ha_volumes.n);
        inventory_index_drop(v);
        v->index = index;
}

void inventory_index_drop(Inventory *v)
{
        for (size_t i = 0; v->index && i < N_SEARCHES; i++) {
                VEC_EACH (key, &v->index->of[i].all)
                        free(key->text);
                VEC_DEINIT(&v->index->of[i].all);
        }
        free(TAKE(v->index));
}

/* --- searching */

/* Returns the first position from `from` on that has this key, or else the first position that is not indexed. */
static size_t find_position(const Keys *keys, const char *text, size_t from)
{
        const Key wanted = { (char *) text, from };
        size_t low = 0, high = keys->all.n;

        while (low < high) {
                const size_t middle = low + (high - low) / 2;

                if (compare_keys(&keys->all.items[middle], &wanted) < 0)
                        low = middle + 1;
                else
                        high = middle;
        }
        if (low < keys->all.n && str_eq(keys->all.items[low].text, text))
                return keys->all.items[low].position;
        return keys->n_indexed;
}

size_t inventory_index_next(const Inventory *v, enum inventory_search search, const char *key, size_t from)
{
        const Keys *keys = v->index ? &v->index->of[search] : NULL;
        size_t with_key, with_any;

        if (!keys || !key || from >= keys->n_indexed)
                return from;
        with_key = find_position(keys, search == GUESTS_BY_NAME ? key : volid_get_file_name(key), from);
        with_any = find_position(keys, ANY_KEY, from);
        return MIN(with_key, with_any);
}
