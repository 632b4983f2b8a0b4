/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists the thin disks of this node's guests. The packages ask for them before they are removed. */
#include "modules/thin/guest-disks.h"

#include "base/alloc.h"
#include "base/fs.h"
#include "base/try.h"
#include "core/config/config-file.h"
#include "core/config/traits.h"
#include "core/volume/volume.h"
#include "modules/guest/inventory.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/* Only qcow2 images in a volume group can be thin, also after the property `thin` was turned off. */
static bool may_be_thin(const Core *c, const char *storage, const char *volname)
{
        const char *suffix = strrchr(volname, '.');

        return storage_get_volume_group(config_find(c->config, storage)) && str_eq(suffix, ".qcow2");
}

/* Returns the storage's volumes, or the error of their listing as a string. Each storage is asked only once. */
static json_object *get_listing(Job *j, json_object *listings, const char *storage)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *args = json_empty_object(), *rows = NULL;

        if (json_get(listings, storage))
                return json_get(listings, storage);
        if (job_volume(j, &(VolumeCall) { .op = VOLUME_LIST, .storage = storage, .args = args }, &rows, &why) < 0)
                JSON_SET(listings, J_STRING(storage, why.text));
        else
                JSON_SET(listings, J_VALUE(storage, TAKE(rows)));
        return json_get(listings, storage);
}

static void add_disks(Job *j, const Guest *g, json_object *listings, json_object *to)
{
        AUTO(strlist_deinit) StrList seen = STRLIST_INIT;

        GUEST_EACH_DISK_REF (n, g) {
                char storage[STORAGE_ID_MAX];
                const char *volname, *error;
                json_object *listing;

                if (!n->volid || strlist_has(&seen, n->volid) || volid_split(n->volid, storage, &volname, NULL) < 0)
                        continue;
                if (!may_be_thin(job_get_core(j), storage, volname))
                        continue;
                strlist_append(&seen, n->volid);
                listing = get_listing(j, listings, storage);
                error = json_object_is_type(listing, json_type_string) ? json_object_get_string(listing) : NULL;
                if (error || json_get(json_find_row(listing, "volid", n->volid), "space"))
                        json_array_append(to, JSON_OBJECT(J_STRING("guest", g->id), J_STRING("volid", n->volid),
                                                          J_STRING("error", error)));
        }
}

/* Proxmox VE keeps its guests below this directory, which exists whenever its cluster file system is mounted. */
static int check_guests_directory(Core *c, void *unused, struct storaged_error *err)
{
        AUTO(freep) char *path = xasprintf("%s/nodes", c->paths.cluster);
        int r = fs_exists(path);

        (void) unused;
        if (r == 0)
                r = -ENOTCONN;
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), path, fs_strerror(r)) : 0;
}

/* An empty list permits the removal of the packages, so it must not come from an empty mount point. */
static int check_config(Job *j, struct storaged_error *err)
{
        TRY(job_read_config(j, err));
        TRY(config_check_known(job_get_core(j), err));
        return pve_is_host(job_get_core(j)) ? job_in_io_thread(j, check_guests_directory, NULL, err) : 0;
}

int job_thin_list_guest_disks(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO_JSON *listings = json_empty_object(), *disks = json_array();

        TRY(check_config(j, err));
        TRY(job_inventory_here(j, &(InventoryQuery) { .depth = INVENTORY_VISIBLE }, &guests, err));
        INVENTORY_EACH (g, &guests)
                add_disks(j, g, listings, disks);
        TRY(job_check_stop(j, err));
        *ret = TAKE(disks);
        return 0;
}
