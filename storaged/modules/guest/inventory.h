/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The inventory of guests: which exist, who owns them, and what they need from the storages (wire/guest.h). Its sources
 * are the <vmid>.conf files in the cluster directory, the processes of a node, libvirt, and the headers of images. A
 * volume's name is never taken as evidence. Read it once for a command, and pass it on.
 */
#include "core/job/background-task.h"
#include "wire/guest.h"

#define GUEST_HAS_PATH "its configuration has the path: change that to the volume id"

/* A volume that an HA resource needs (ha-volumes.h). */
typedef struct HaVolume {
        char *volid, *resource;
        char *name;  /* the name of the resource's domain or unit */
        char *owner; /* the node that owns the resource, or "" */
        bool is_of_unit, is_changing_nodes;
} HaVolume;

/* A list of guests with their disk references. A zeroed struct is an empty inventory. */
typedef struct Inventory {
        VEC(Guest) guests;
        VEC(DiskRef) overlays; /* the backing files of images, filled by overlays.h; the slot is the image's path */
        VEC(HaVolume) ha_volumes;
        bool lacks_layers; /* a storage of this node has not answered: see DiskRef.is_unresolved */
} Inventory;

#define INVENTORY_EACH(g, v) for (Guest *g = (v)->guests.items; g && g < (v)->guests.items + (v)->guests.n; g++)

enum inventory_depth {
        INVENTORY_PROCESSES, /* only running guests. libvirt is not called, so its hook may wait for the answer */
        INVENTORY_VISIBLE,   /* also the stopped guests that can be read; for a `volid`, even if libvirt is down */
        INVENTORY_ALL,       /* fails rather than overlook a guest */
};

/*
 * libvirt does not answer about a guest while its hook waits for a storage's lock. So whoever takes that lock reads the
 * inventory in two parts.
 */
enum inventory_part {
        INVENTORY_WHOLE,
        INVENTORY_BEFORE_LOCK, /* all guests of libvirt */
        INVENTORY_UNDER_LOCK,  /* the processes, also those of libvirt, and the <vmid>.conf files */
};

/* the names of the values in the API, ending with NULL */
extern const char *const inventory_depths[], *const inventory_parts[];

/* Selects what an inventory covers. The texts are borrowed, and may be NULL. */
typedef struct InventoryQuery {
        enum inventory_depth depth;
        bool with_layers;  /* reads the headers of stopped guests' images */
        const char *volid; /* Only this volume matters: other guests and other disk references may be left out. */
        /* Only the volumes of this storage matter. Only the nodes that share the storage are asked. */
        const char *storage;
        const char *name; /* only the guests with this name, id or UUID matter */
        const char *node; /* asks only this node */
        enum inventory_part part;
        bool with_others;    /* also list the users of volumes that are not guests, as GUEST_NONE */
        bool trusts_configs; /* a node that is online and does not answer is treated like one that is offline */
        bool is_urgent;      /* this node's libvirtd gets only seconds to answer */
} InventoryQuery;

void inventory_deinit(Inventory *v);
/* Appends a guest to the inventory. On success, the inventory owns the guest's members, and `g` is zeroed. */
int inventory_add(Inventory *v, Guest *g);
int inventory_add_json(Inventory *v, json_object *guests);
/* Whether a guest needs the volume. Mounts and other processes do not count. */
bool inventory_has_guest_with(const Inventory *v, const char *volid);

/* The following functions append to *ret. After an error, *ret has what was read until then. */

/*
 * Reads the <vmid>.conf files of all nodes, without asking a node, so each guest has is_unasked set. With a `volid`,
 * guests that don't name that volume may be left out.
 */
int job_inventory_of_configs(Job *j, const char *volid, Inventory *ret, struct storaged_error *err);
/* The guests of this node. */
int job_inventory_here(Job *j, const InventoryQuery *q, Inventory *ret, struct storaged_error *err);
/*
 * Reads the guests of all nodes that the query selects. For a node that is offline, silent or no member, the
 * <vmid>.conf files and published records stand in, and the guests have is_unasked set. Fails if a node is online, does
 * not answer, and has no current record (core/nodes/running.h).
 */
int job_inventory(Job *j, const InventoryQuery *q, Inventory *ret, struct storaged_error *err);
/* All guests of the nodes that answer. A libvirtd is waited for only if its node has a guest of that name. */
int job_inventory_of_online_nodes(Job *j, const char *name, Inventory *ret, struct storaged_error *err);

/* A guest on `node` (NULL: on any) whose configuration names the volume; a current disk first. Borrowed, or NULL. */
const Guest *inventory_find_configured(const Inventory *v, const char *volid, const char *node);
/* A guest on `node` (NULL: on any) that uses the volume now, or may do so: disk_ref_is_in_use(). Borrowed, or NULL. */
const Guest *inventory_find_user(const Inventory *v, const char *volid, const char *node);
/* The guest with this id, else with this name or UUID; one that runs is preferred. Borrowed, or NULL. */
const Guest *inventory_find_named(const Inventory *v, const char *name);

/* Whether the file exists below the daemon's root directory. */
bool inventory_has_file(const Core *c, const char *name);
/* Reads the <vmid>.conf files ahead, so that the first migration or takeover does not have to. */
extern const BackgroundTask configs_background_task;
void inventory_end(Core *c);
/* Appends the guests in the <vmid>.conf files of one node, or (NULL) of all, by VMID. They count as stopped, and their
 * paths are not looked up. */
int job_read_configs(Job *j, const char *node, Inventory *ret, struct storaged_error *err);
