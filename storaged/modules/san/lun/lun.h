/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The LUNs of this node by WWID, as the plugin `multipath` finds them. The inventory is cached until the kernel reports
 * a change; the next request then waits for a new one. A worker reads it, never the daemon.
 */
#include "core/core.h"
#include "wire/wwid.h"

typedef struct Luns Luns;

int luns_new(Luns **ret, Core *c);
Luns *luns_free(Luns *l);
DEFINE_CLEANUP(Luns *, luns_free)

enum luns_flags {
        LUNS_FRESH = 1 << 0,   /* read everything again, also their content: before something is created or removed */
        LUNS_CURRENT = 1 << 1, /* wait for new states instead of taking the cached ones */
};

/*
 * {"luns": [LUN…], "ports": […], "multipathd": {"running", "error"?}, "age": ms, "stale"?: why it could not be
 * read again}. docs/dev/luns.md describes a LUN's members. `fn` is called once, maybe before this returns.
 */
void luns_query(Core *c, unsigned flags, reply_fn fn, void *userdata);
/* From the cached inventory, without waiting: borrowed, or NULL. */
json_object *luns_find(const Core *c, const char *wwid);
/*
 * Finds a LUN in an answer of luns_query() or luns_cluster_query(): by its WWID in any spelling, or by another of its
 * names if no other LUN has that name. Borrowed, or NULL.
 */
json_object *luns_find_in(json_object *inventory, const char *wwid);
/* The WWID as multipath spells it, from what a user typed; -EINVAL. */
int luns_resolve(const Core *c, const char *text, char ret[static WWID_SIZE], struct storaged_error *err);
/* Whether the LUN has that name besides its WWID. */
bool luns_is_also_called(json_object *lun, const char *name);
/* Whether a volume id names the LUN. Proxmox VE takes any of its links in /dev/disk/by-id for that. */
bool luns_is_volume(json_object *lun, const char *volid);
/* Invalidates the inventory. names: kernel names of disks, with blanks, or "all": the worker's cache of these, too. */
void luns_touch(Core *c, const char *names);
