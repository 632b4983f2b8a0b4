/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/original.h"

#include "base/try.h"
#include "modules/guest/agent.h"
#include "modules/guest/places.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

int job_original_find(Job *j, const char *name, Inventory *guests, const Guest **ret, struct storaged_error *err)
{
        TRY(job_inventory_here(j, &(InventoryQuery) { INVENTORY_VISIBLE, .name = name, .is_one_domain = true }, guests,
                               err));
        const Guest *g = inventory_find_named(guests, name);
        if (!g)
                return error_set_about(err, -ENOENT, ABOUT(.guest = name),
                                       MSG(NODE_HAS_NO_GUEST, "node %s has no guest '%s': see 'pvesm guest list'"),
                                       job_get_core(j)->node, name);
        if (g->owner != GUEST_LIBVIRT)
                return error_set_about(err, -EOPNOTSUPP, ABOUT(.guest = g->id),
                                       MSG(GUEST_NOT_BELONG_LIBVIRT,
                                           "guest %s does not belong to libvirt: use the tools of its own manager"),
                                       g->id);
        *ret = g;
        return 0;
}

int job_original_describe(Job *j, const Guest *g, json_object *options, json_object **ret, struct storaged_error *err)
{
        json_object *args = json_checked(places_make_args(job_get_core(j)));

        json_object_object_foreach (options, key, value)
                JSON_SET(args, J_VALUE(key, json_object_get(value)));
        json_object_put(options);
        return job_guest_agent(j, g, NULL, "backup-describe", args, ret, err);
}

int original_fail_changed(const Guest *g, struct storaged_error *err)
{
        return error_set_about(
                err, -EAGAIN, ABOUT(.guest = g->id),
                MSG(GUEST_CHANGED_AT_BACKUP, "guest %s was started, stopped or given other disks just now: try again"),
                g->id);
}
