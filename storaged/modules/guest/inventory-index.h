/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Speeds up the searches in an inventory, for a caller that looks up many volumes or guests.
 *
 * The index decides nothing. It only lets a loop skip the entries that can't match, and the loop still tests the
 * others. Without an index, the same loop visits all entries.
 */
#include "modules/guest/inventory-lists.h"

/* What is searched for, and in which list of the inventory. */
enum inventory_search {
        GUESTS_BY_VOLUME,     /* the guests for which guest_find_disk_ref() may find the volume */
        GUESTS_BY_NAME,       /* the guests with this id, name or UUID */
        UNASKED_DOMAINS,      /* libvirt's guests whose node was not asked; the key is "" */
        OVERLAYS_BY_VOLUME,   /* the overlays that may be built on the volume, or on one of its snapshots */
        HA_VOLUMES_BY_VOLUME, /* the HA volumes that may be this volume */
};

/*
 * Builds or renews the index. Entries may be appended afterwards, and are then visited by every search. But drop the
 * index before you reorder or remove entries, or change their names or disk references.
 */
void inventory_index_build(Inventory *v);
void inventory_index_drop(Inventory *v);

/* Returns the first position from `from` on whose entry may match. A position beyond the list means that none does. */
size_t inventory_index_next(const Inventory *v, enum inventory_search search, const char *key, size_t from);

/* Declares `item`, a pointer to each entry of the inventory's `list` that may match `key`, in the list's order. */
#define INVENTORY_SEARCH_EACH(item, v, list, search, key)                                                             \
        for (size_t item##_at = inventory_index_next(v, search, key, 0), item##_more = 1;                             \
             item##_more && item##_at < (v)->list.n; item##_at = inventory_index_next(v, search, key, item##_at + 1)) \
                for (__auto_type item = (item##_more = 0, (v)->list.items + item##_at); !item##_more; item##_more = 1)

#define INVENTORY_EACH_WITH_VOLUME(g, v, volid) INVENTORY_SEARCH_EACH (g, v, guests, GUESTS_BY_VOLUME, volid)
#define INVENTORY_EACH_WITH_NAME(g, v, name) INVENTORY_SEARCH_EACH (g, v, guests, GUESTS_BY_NAME, name)
