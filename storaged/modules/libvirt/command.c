/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/libvirt/command.h"

#include "base/macro.h"
#include "base/try.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest-claim/start.h"
#include "modules/ha-state/store.h"
#include "modules/libvirt/export.h"
#include "wire/error-objects.h"

#define SHUTDOWN_S 180

static int shut_down(Job *j, const Guest *g, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { .is_active = true };
        int r = job_domain_do(j, g->name, DOMAIN_SHUTDOWN, err);

        for (unsigned s = 0; r >= 0 && d.is_active; s++) {
                if (s == SHUTDOWN_S)
                        return error_set_about(
                                err, -ETIMEDOUT, ABOUT(.guest = g->id),
                                MSG(GUEST_NOT_SHUT_DOWN,
                                    "guest %s has not shut down: look at its console, or use `pvesm guest stop`"),
                                g->id);
                TRY(job_sleep(j, USEC_PER_SEC, err));
                r = job_domain_get(j, g->name, &d, err);
        }
        return r == -ESRCH ? 0 : r;
}

/* Refuses a guest under HA, which would undo the command. */
static int check_not_managed(Job *j, const Guest *g, const char *state, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore store = { 0 };
        int resource = HA_NONE;

        if (ha_is_used(job_get_core(j)))
                TRY(job_ha_store_load_one(j, g->name, &store, &resource, err));
        if (resource == HA_NONE || !ha_store_is_managed(&store, resource))
                return 0;
        return error_set_about(err, -EBUSY, ABOUT(.guest = g->id),
                               MSG(GUEST_UNDER_HA, "guest %s is under HA: run `ha-manager set %s --state %s`"), g->id,
                               store.policy.resources[resource].section->id, state);
}

int job_find_libvirt_guest(Job *j, const char *name, enum inventory_depth depth, Inventory *guests, const Guest **ret,
                           struct storaged_error *err)
{
        const Guest *g;

        TRY(job_inventory_here(j, &(InventoryQuery) { depth, .name = name, .is_one_domain = true }, guests, err));
        g = inventory_find_named(guests, name);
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

int job_guest_command(Job *j, enum guest_command command, const char *name, const char *directory,
                      struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        const Guest *g = NULL;

        TRY(job_find_libvirt_guest(j, name, INVENTORY_VISIBLE, &guests, &g, err));
        if (command == GUEST_EXPORT)
                return job_guest_export(j, g, directory, err);
        TRY(check_not_managed(j, g, command == GUEST_START ? "started" : "stopped", err));
        const bool is_paused = g->is_running && g->state && !str_eq(g->state, "running");
        if (command == GUEST_START && is_paused)
                return error_set_about(err, -EBUSY, ABOUT(.guest = g->id),
                                       MSG(GUEST_ALREADY_STARTED,
                                           "guest %s is already started, but paused: see `virsh domstate --reason`"),
                                       g->id);
        if (command == GUEST_SHUTDOWN)
                return shut_down(j, g, err);
        if (command == GUEST_START)
                return job_domain_start(j, g->name, err);
        return job_domain_do(j, g->name, DOMAIN_KILL, err);
}
