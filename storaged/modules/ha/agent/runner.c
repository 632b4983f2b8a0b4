/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/ha/agent/runner.h"

#include "base/alloc.h"
#include "base/macro.h"

void ha_guest_set(HaGuest *g, const HaSection *resource)
{
        AUTO(ha_guest_deinit) HaGuest fresh = { resource->type == HA_TYPE_UNIT ? &ha_unit_runner : &ha_domain_runner };
        HaGuest old = *g;

        str_assign(&fresh.id, resource->id);
        str_assign(&fresh.name, ha_resource_get_name(resource));
        for (size_t i = 0; i < resource->volumes.n; i++)
                strlist_append(&fresh.volumes, resource->volumes.items[i]);
        *g = fresh;
        fresh = old;
}

void ha_guest_deinit(HaGuest *g)
{
        free(g->id);
        free(g->name);
        strlist_deinit(&g->volumes);
}
