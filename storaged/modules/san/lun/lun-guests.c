/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the guests that use a LUN directly as a disk. A disk's path may be a link in /dev, which the guest's node
 * resolves. Because that node may be offline, the path is also compared with the LUN's names.
 */
#include "modules/san/lun/lun-guests.h"

#include <limits.h>

#include "base/try.h"
#include "modules/guest/inventory.h"
#include "modules/san/lun/lun.h"
#include "wire/error-objects.h"
#include "wire/json-rows.h"
#include "wire/wwid.h"

/* Returns true if `path` names the LUN's multipath map. `view` is the LUN as the guest's node sees it. */
static bool is_by_map_name(json_object *view, const char *path)
{
        const char *own = str_skip(json_get_string(view, "device") ?: "", "/dev/mapper/");

        return own &&
               (str_eq(own, str_skip(path, "/dev/mapper/")) || str_eq(own, str_skip(path, "/dev/disk/by-id/dm-name-")));
}

static bool is_by_kernel_name(json_object *view, const char *name)
{
        return name &&
               (str_eq(name, json_get_string(view, "dm")) || json_find_row(json_get(view, "paths"), "dev", name));
}

static bool is_by_device(json_object *view, const char *path)
{
        return str_eq(path, json_get_string(view, "device")) || str_eq(path, json_get_string(view, "by_id")) ||
               is_by_kernel_name(view, str_skip(path, "/dev/"));
}

/* `view` has the LUN's names on the guest's node, or is NULL. */
static bool is_affected(const DiskRef *n, json_object *lun, json_object *view, enum lun_change change)
{
        const char *wwid = json_get_string(lun, "wwid") ?: "";
        char path[2 * WWID_SIZE], *partition;

        if (change != LUN_RENAMED && luns_is_volume(lun, n->volid))
                return true;
        if (!n->path || !str_skip(n->path, "/dev/"))
                return false;
        (void) snprintf(path, sizeof(path), "%s", n->path);
        partition = strrchr(path, '-');
        if (partition && str_skip(partition, "-part") && !is_by_map_name(view, path))
                *partition = '\0';
        if (change == LUN_RENAMED)
                return n->is_configured && is_by_map_name(view, path);
        return is_by_map_name(view, path) || is_by_device(view, path) || is_by_kernel_name(view, n->host_disk) ||
               wwid_is_same(path, wwid);
}

/*
 * Whether the path means the same LUN on each node: an alias from multipath.conf, or the address of an iSCSI target.
 * Names such as mpatha and sdb are given out by each node for itself.
 */
static bool is_same_everywhere(const char *path)
{
        if (str_skip(path, "/dev/disk/by-path/ip-"))
                return true;
        return str_skip(path, "/dev/mapper/") && !str_skip(path, "/dev/mapper/mpath");
}

static bool is_by_link(json_object *lun, const char *path)
{
        char target[PATH_MAX] = "";

        return str_skip(path, "/dev/disk/by-path/") && readlink(path, target, sizeof(target) - 1) > 0 &&
               is_by_kernel_name(lun, str_skip(target, "../../"));
}

bool lun_is_of_guest(json_object *lun, const char *node, const Inventory *guests)
{
        INVENTORY_EACH (g, guests)
                GUEST_EACH_DISK_REF (n, g) {
                        const bool has_our_names = n->path && (str_eq(g->node, node) || is_same_everywhere(n->path));

                        if (is_affected(n, lun, has_our_names ? lun : NULL, LUN_TAKEN))
                                return true;
                        if (has_our_names && is_by_link(lun, n->path))
                                return true;
                }
        return false;
}

int job_lun_check_guests(Job *j, json_object *lun, enum lun_change change, struct storaged_error *err)
{
        const InventoryQuery query = { INVENTORY_ALL, .trusts_configs = change != LUN_TAKEN };
        AUTO(inventory_deinit) Inventory v = { 0 };

        if (lun)
                TRY(job_inventory(j, &query, &v, err));
        INVENTORY_EACH (g, &v)
                GUEST_EACH_DISK_REF (n, g)
                        if (is_affected(n, lun, json_get(json_get(lun, "nodes"), g->node), change))
                                return error_set_about(
                                        err, -EBUSY, ABOUT(.guest = g->id, .node = g->node),
                                        PUBLIC_MSG(
                                                LUN_OF_GUEST,
                                                "LUN %s is %s of guest %s on node %s: remove it from the guest first",
                                                wwid, text, value, node),
                                        json_get_string(lun, "wwid"), n->slot, g->id, g->node);
        return 0;
}
