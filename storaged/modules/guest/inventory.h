/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Builds the inventory of guests: which guests exist, what manages each of them, and which files they need from the
 * storages (wire/guest.h).
 *
 * The inventory is read from the <vmid>.conf files in the cluster directory, from a node's processes, from libvirt, and
 * from the headers of images. A volume's name is never used to decide which guest has the volume. Read the inventory
 * once for each command, and pass it to the functions that need it.
 */
#include "base/message.h"
#include "core/job/background-task.h"
#include "modules/guest/inventory-lists.h"

#define GUEST_HAS_PATH MSG(CONFIG_HAS_PATH, "its configuration has the path: change that to the volume id")

enum inventory_depth {
        /* Lists only running guests. libvirt is not called, so libvirt's hook can safely wait for the result. */
        INVENTORY_PROCESSES,
        /*
         * Also lists the stopped guests whose configuration can be read. A query for one `volid` works even if libvirt
         * is down.
         */
        INVENTORY_VISIBLE,
        INVENTORY_ALL, /* lists all guests, and fails if a guest might be missed */
};

/*
 * Selects a part of the inventory. A caller that takes a storage's lock reads one part before it locks, and the other
 * part under the lock. This avoids a deadlock: libvirt answers no query about a guest while that guest's hook waits for
 * the lock.
 */
enum inventory_part {
        INVENTORY_WHOLE,
        INVENTORY_BEFORE_LOCK, /* all guests of libvirt */
        INVENTORY_UNDER_LOCK,  /* the processes, also those of libvirt, and the <vmid>.conf files */
};

/* the API's names for the values of the two enums above; each array ends with NULL */
extern const char *const inventory_depths[], *const inventory_parts[];

/* Selects what an inventory covers. The texts are borrowed, and may be NULL. */
typedef struct InventoryQuery {
        enum inventory_depth depth;
        bool with_layers;  /* also finds stopped guests' backing files, by reading the image headers */
        const char *volid; /* Only this volume matters: other guests and other disk references may be left out. */
        /* Only the volumes of this storage matter. Only the nodes that share the storage are asked. */
        const char *storage;
        const char *name; /* only the guests with this name, id or UUID matter */
        const char *node; /* asks only this node */
        enum inventory_part part;
        bool with_others;    /* also list the users of volumes that are not guests, as GUEST_NONE */
        bool trusts_configs; /* a node that is online and does not answer is treated like one that is offline */
        bool is_urgent;      /* this node's libvirtd gets only seconds to answer */
        bool is_one_domain;  /* libvirt is asked only for `name`, so its other guests may be missing or lack their owner
                              */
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
 * Gives the id `volid` to each reference to the same volume on an alias of its storage. That goes by the volume's name,
 * since a pool has no inode numbers, and an SMB client may invent them.
 */
int inventory_add_alias_ids(Core *c, const char *volid, Inventory *v);
/*
 * Reads the guests of all nodes that the query selects.
 *
 * If a node is offline, does not answer, or is not a cluster member, its guests are read from the <vmid>.conf files and
 * from the records that the node has published. Those guests have is_unasked set. The function fails if an online node
 * does not answer and has no current record of its running guests (core/nodes/running.h).
 */
int job_inventory(Job *j, const InventoryQuery *q, Inventory *ret, struct storaged_error *err);
/* Reads at least the guests called `name` on the nodes that answer. Only a node with one waits for a slow libvirtd. */
int job_inventory_of_online_nodes(Job *j, const char *name, Inventory *ret, struct storaged_error *err);

/*
 * Returns a guest whose configuration names the volume (borrowed), or NULL. A guest that has the volume as a current
 * disk is preferred. Only `node` is searched, or all nodes if `node` is NULL.
 */
const Guest *inventory_find_configured(const Inventory *v, const char *volid, const char *node);
/*
 * Returns a guest that uses or may be using the volume now, according to disk_ref_is_in_use(), or NULL. The guest is
 * borrowed. Only `node` is searched, or all nodes if `node` is NULL.
 */
const Guest *inventory_find_user(const Inventory *v, const char *volid, const char *node);
/* The guest with this id, else with this name or UUID; one that runs is preferred. Borrowed, or NULL. */
const Guest *inventory_find_named(const Inventory *v, const char *name);

/* Whether the file exists below the daemon's root directory. */
bool inventory_has_file(const Core *c, const char *name);
/* Reads the <vmid>.conf files ahead, so that the first migration or takeover does not have to. */
extern const BackgroundTask configs_background_task;
void inventory_end(Core *c);
/*
 * Appends the guests in the <vmid>.conf files of `node`, or of all nodes if `node` is NULL, in the order of their
 * VMIDs. The guests are listed as stopped, and their disks' paths are not mapped to volumes.
 */
int job_read_configs(Job *j, const char *node, Inventory *ret, struct storaged_error *err);
