/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest/name-conflict.h"
#include "wire/error-objects.h"

#include <errno.h>

static bool is_same_guest(const Guest *a, const Guest *b)
{
        if (a->uuid && b->uuid)
                return str_eq(a->uuid, b->uuid);
        return a->vmid > 0 && a->vmid == b->vmid;
}

int name_conflict_check(const Inventory *guests, const Guest *found, const char *name, struct storaged_error *err)
{
        INVENTORY_EACH (other, guests) {
                if (!guest_has_name(other, name) || str_eq(other->node, found->node))
                        continue;
                /*
                 * Several nodes may define the same guest. That is no conflict if it runs on one of them: the name
                 * refers to that node.
                 */
                if (is_same_guest(found, other) && found->is_running != other->is_running)
                        continue;
                return error_set_about(
                        err, -ENOTUNIQ, ABOUT(.guest = name),
                        MSG(NODES_BOTH_HAVE_GUEST, "nodes %s and %s both have a guest '%s': choose one with --node"),
                        found->node, other->node, name);
        }
        return 0;
}

int name_conflict_check_uuid(const Inventory *guests, const Guest *found, const char *name, struct storaged_error *err)
{
        INVENTORY_EACH (other, guests)
                if (guest_has_name(other, name) && other->uuid && !is_same_guest(found, other))
                        return error_set_about(err, -ENOTUNIQ, ABOUT(.guest = name),
                                               MSG(NODES_BOTH_HAVE_GUEST_USE,
                                                   "nodes %s and %s both have a guest '%s': use its UUID, %s or %s"),
                                               found->node, other->node, name, found->uuid, other->uuid);
        return 0;
}
