/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-control/migrating-copy.h"

#include "base/try.h"
#include "modules/guest/agent.h"
#include "wire/json-literal.h"

void migrating_copy_deinit(MigratingCopy *copy)
{
        inventory_deinit(&copy->guests);
        *copy = (MigratingCopy) { 0 };
}

static int call_libvirt(Job *j, const Guest *g, const char *op, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("name", g->name));

        return job_agent(j, AGENT_LIBVIRT, op, NULL, args, ret, err);
}

/* *ret has the guest's "status" as QEMU names it. helpers/guest/control.c and libvirt/control.c have the other members.
 */
static int read_status(Job *j, const Guest *g, json_object **ret, struct storaged_error *err)
{
        json_object *args = JSON_OBJECT(J_BOOL01("with-disk-use", g->owner != GUEST_LIBVIRT));

        return job_guest_agent(j, g, NULL, "state", args, ret, err);
}

static bool is_running_or_stalled(json_object *status)
{
        return str_eq(json_get_string(status, "status"), "running") ||
               str_eq(json_get_string(status, "status"), "io-error");
}

static int read_of_qemu(Job *j, const Guest *g, struct storaged_error *err)
{
        AUTO_JSON *status = NULL;

        TRY(read_status(j, g, &status, err));
        if (str_eq(json_get_string(status, "status"), "inmigrate"))
                return MIGRATING_COPY_INCOMING;
        if (json_get_bool(status, "migrating", false))
                return MIGRATING_COPY_SENDING;
        if (guest_state_is_after_save(json_get_string(status, "status")))
                return MIGRATING_COPY_SENT;
        if (is_running_or_stalled(status) || json_get_bool(status, "used-disks", true))
                return MIGRATING_COPY_IN_USE;
        return MIGRATING_COPY_RECEIVED;
}

/* libvirt shows both ends of a migration in the same state, so only the node's role tells them apart. */
static int read_of_libvirt(Job *j, const Guest *g, bool is_source, struct storaged_error *err)
{
        AUTO_JSON *status = NULL, *job = NULL;

        if (is_source)
                TRY(call_libvirt(j, g, "migrate-look", &job, err));
        if (json_get_bool(job, "migrating", false))
                return MIGRATING_COPY_SENDING;
        TRY(read_status(j, g, &status, err));
        if (json_get_bool(status, "arrived", false))
                return MIGRATING_COPY_IN_USE; /* libvirt has finished the migration, even if the guest is paused */
        return is_source ? MIGRATING_COPY_SENT : MIGRATING_COPY_INCOMING;
}

int job_migrating_copy_find(Job *j, const char *volid, bool is_source, MigratingCopy *ret, struct storaged_error *err)
{
        const InventoryQuery query = { .depth = INVENTORY_PROCESSES, .volid = volid };
        const Guest *g;
        int r;

        TRY(job_inventory_here(j, &query, &ret->guests, err));
        g = inventory_find_user(&ret->guests, volid, NULL);
        if (!g)
                return 0;
        if (g->owner == GUEST_LIBVIRT)
                r = read_of_libvirt(j, g, is_source, err);
        else
                r = read_of_qemu(j, g, err);
        if (r < 0)
                return r == -ESRCH ? 0 : r;
        ret->guest = g;
        ret->state = (enum migrating_copy) r;
        return 0;
}

int job_migrating_copy_cancel(Job *j, const MigratingCopy *copy, struct storaged_error *err)
{
        AUTO_JSON *status = NULL;
        const Guest *g = copy->guest;

        if (g->owner == GUEST_LIBVIRT)
                TRY(call_libvirt(j, g, "migrate-cancel", NULL, err));
        else
                TRY(job_guest_agent(j, g, NULL, "cancel-migration", json_empty_object(), NULL, err));
        /* A migration that was faster than the request has stopped the guest. */
        TRY(read_status(j, g, &status, err));
        return is_running_or_stalled(status);
}

int job_migrating_copy_end(Job *j, const MigratingCopy *copy, struct storaged_error *err)
{
        int r;

        if (copy->guest->owner == GUEST_LIBVIRT)
                r = job_agent(j, AGENT_LIBVIRT, "destroy", copy->guest, NULL, NULL, err);
        else
                r = job_qmp(j, NULL, copy->guest, "quit", NULL, NULL, err);
        return r == -ESRCH ? 0 : r;
}
