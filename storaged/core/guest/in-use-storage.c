/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The in-use check for a change of a storage's definition. */
#include "core/guest/in-use.h"

#include <errno.h>

#include "core/config/traits.h"
#include "core/volume/volume.h"
#include "wire/volname.h"

static bool moves(const Core *c, const StorageConfig *next, const char *content)
{
        return storage_changes_place(config_find(c->config, next->id), next, content);
}

static bool is_left_behind(const Core *c, const StorageConfig *next, const char *volname)
{
        if (str_skip(volname, VOLNAME_LOOSE) && storage_config_get(next, "path"))
                return false;
        return moves(c, next,
                     str_skip(volname, "iso/")        ? "iso"
                     : str_skip(volname, "snippets/") ? "snippets"
                                                      : "images");
}

/* Whether the guest can't open the volume as it is, so that the change may be the correction of a mistake. */
static bool is_missing(Job *j, const Guest *g, const char *storage, const char *volname)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const StorageConfig *s = core_find_usable(job_get_core(j), storage, &ignored);
        int r;

        if (!s || (!s->is_shared && !str_eq(g->node, job_get_core(j)->node)))
                return false;
        r = job_volume(j, &(VolumeCall) { VOLUME_STAT, storage, volname }, NULL, &ignored);
        return r == -ENOENT || r == -EPERM;
}

int job_check_place_in_use(Job *j, const StorageConfig *next, struct storaged_error *err)
{
        const InventoryQuery query = { .depth = INVENTORY_VISIBLE,
                                       .storage = next->is_shared ? next->id : NULL,
                                       .trusts_configs = true };
        AUTO(inventory_deinit) Inventory guests = { 0 };
        const Core *c = job_get_core(j);
        int r;

        if (!moves(c, next, "images") && !moves(c, next, "iso") && !moves(c, next, "snippets"))
                return 0;
        r = job_inventory(j, &query, &guests, err);
        INVENTORY_EACH (g, &guests)
                GUEST_EACH_NEED (n, g) {
                        const char *volname = volid_is_on(n->volid, next->id) ? strchr(n->volid, ':') + 1 : NULL;

                        if (volname && is_left_behind(c, next, volname) && !is_missing(j, g, next->id, volname))
                                return error_set(
                                        err, -EBUSY,
                                        "guest %s needs volume '%s', which would not be found after this change: "
                                        "add another storage instead. If the data is already at the new place, use "
                                        "--force",
                                        g->id, n->volid);
                }
        return r;
}
