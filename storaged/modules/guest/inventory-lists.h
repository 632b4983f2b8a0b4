/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The lists that make up an inventory. inventory.h has the functions that fill and search them. */
#include "base/vec.h"
#include "wire/guest.h"

/* A volume that an HA resource needs (ha-volumes.h). */
typedef struct HaVolume {
        char *volid, *resource;
        char *name;  /* the name of the resource's domain or unit */
        char *owner; /* the node that owns the resource, or "" */
        bool is_of_unit, is_changing_nodes;
        bool is_managed; /* otherwise the guest's definition is not published, and may have changed since */
} HaVolume;

/* A list of guests with their disk references. A zeroed struct is an empty inventory. */
typedef struct Inventory {
        VEC(Guest) guests;
        /*
         * The backing files of images, added by the functions in overlays.h. Each entry's `slot` holds the path of the
         * image that has the backing file.
         */
        VEC(DiskRef) overlays;
        VEC(HaVolume) ha_volumes;
        /* Backing files may be missing, because a storage of this node has not answered (DiskRef.is_unresolved). */
        bool lacks_layers;
        struct InventoryIndex *index; /* optional; see inventory-index.h */
} Inventory;

#define INVENTORY_EACH(g, v) for (Guest *g = (v)->guests.items; g && g < (v)->guests.items + (v)->guests.n; g++)
