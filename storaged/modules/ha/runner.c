/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/ha/runner.h"

#include "base/macro.h"

int ha_guest_set(HaGuest *g, const HaSection *resource)
{
        AUTO(ha_guest_deinit) HaGuest fresh = { resource->type == HA_TYPE_UNIT ? &ha_unit_runner : &ha_domain_runner };
        HaGuest old = *g;
        int r = str_set(&fresh.id, resource->id) ?: str_set(&fresh.name, ha_resource_get_name(resource));

        for (size_t i = 0; r >= 0 && i < resource->volumes.n; i++)
                r = strlist_adds(&fresh.volumes, resource->volumes.items[i]);
        if (r < 0)
                return r;
        *g = fresh;
        fresh = old;
        return 0;
}

void ha_guest_deinit(HaGuest *g)
{
        free(g->id);
        free(g->name);
        strlist_deinit(&g->volumes);
}
