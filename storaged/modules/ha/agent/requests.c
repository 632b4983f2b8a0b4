/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles the requests that libvirt, systemd and their users send to the HA agent, such as for permission to start a
 * guest.
 */
#include "base/alloc.h"
#include <assert.h>

#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "modules/guest-domain/portable.h"
#include "modules/ha-state/gate.h"
#include "modules/ha/admin.h"
#include "modules/ha/agent/agent.h"
#include "modules/ha/agent/local-resource.h"
#include "modules/ha/manager/presence.h"
#include "modules/ha/module-state.h"
#include "modules/migration/migration.h"
#include "wire/error-objects.h"

#define SERVICE ".service"
#define AGENT_WAIT_USEC (5 * USEC_PER_SEC)
#define POLL_USEC (100 * USEC_PER_MSEC)

/* Returns the resource with this id or domain name (borrowed), or NULL. */
static LocalResource *find(const Core *c, const char *name)
{
        LocalResource *r = local_resource_find(c, name);

        if (!r && ha_module_state(c)->agent)
                LIST_FOREACH (r, &ha_module_state(c)->agent->local_resources, entry)
                        if (local_resource_is_domain(r) && str_eq(r->guest.name, name))
                                break;
        return r;
}

/* Whether HA manages the local guest, which is not just another domain with the resource's name. */
static bool is_managed_guest(const LocalResource *r)
{
        return r->role.is_managed && !local_resource_has_name_conflict(r);
}

static bool may_have_outdated_disks(const LocalResource *r)
{
        return local_resource_is_domain(r) && (r->start.is_held_back || r->record.lost_s > r->start.checked_lost_s);
}

static bool is_agent_ready(const Core *c)
{
        return ha_module_state(c)->agent && ha_module_state(c)->agent->has_answers;
}

static int admit(Job *j, const char *name, enum ha_entry entry, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        LocalResource *r = find(c, name);
        int n;

        if (!r)
                return job_ha_gate(j, name, entry, err);
        r->gate.n_requests++;
        if (entry == HA_ENTRY_MANUAL &&
            ha_module_state(c)->agent->is_on_standby) /* the agent has to arm the watchdog */
                background_task_schedule(c, &ha_agent_background_task, 0);
        n = job_ha_gate(j, name, entry, err);
        assert(r->gate.n_requests > 0);
        r->gate.n_requests--;
        /* Mark the refusal as temporary, so that the agent may retry its own start, which was allowed a moment ago. */
        if (n < 0)
                r->start.refusal = -EAGAIN;
        r->inspection.is_stale = r->gate.is_admitted = true;
        if (!r->job.is_running) /* a busy resource wakes the agent when its job ends */
                background_task_schedule(c, &ha_agent_background_task, 0);
        TRY(n);
        if (is_managed_guest(r) && ha_module_state(c)->agent->is_stopping)
                return error_set(
                        err, -EPERM,
                        MSG(HA_RESOURCE_NODE_SHUTTING_DOWN, "%s is an HA resource, and node '%s' is shutting down"),
                        r->guest.id, c->node);
        if (entry != HA_ENTRY_INCOMING && is_managed_guest(r) && may_have_outdated_disks(r))
                return error_set(err, -EPERM,
                                 MSG(HA_RESOURCE_DISKS_MAY_OUTDATED,
                                     "%s is an HA resource, and its disks may be outdated: see ha-manager status"),
                                 r->guest.id);
        if (entry == HA_ENTRY_MANUAL && r->role.is_managed)
                manual_start_note(r);
        return n;
}

static enum ha_entry choose_entry(Core *c, const char *name)
{
        const LocalResource *r = find(c, name);

        if (migration_get_role(c, name) == MIGRATION_TARGET)
                return HA_ENTRY_INCOMING;
        return r && r->job.is_running && r->job.step == HA_STEP_START ? HA_ENTRY_START : HA_ENTRY_MANUAL;
}

static bool is_agent_starting(const Core *c)
{
        return ha_is_used(c) && membership_is_quorate(c->members) && !is_agent_ready(c);
}

/* Waits until the agent knows its guests. Right after storaged's start, the agent could not follow a manual start. */
static int await_agent(Job *j, struct storaged_error *err)
{
        const uint64_t end_usec = now_usec() + AGENT_WAIT_USEC;
        Core *c = job_get_core(j);

        while (now_usec() < end_usec && is_agent_starting(c))
                TRY(job_sleep(j, POLL_USEC, err));
        return 0;
}

/* The resource whose domain has just been renamed to `name`, or from it. Borrowed, or NULL. */
static LocalResource *find_renamed(const Core *c, const char *name)
{
        const HaUuid uuid = ha_uuid_read_local(c, name);
        LocalResource *r;

        if (!ha_module_state(c)->agent)
                return NULL;
        LIST_FOREACH (r, &ha_module_state(c)->agent->local_resources, entry) {
                const bool has_name = str_eq(r->guest.name, name);
                const bool is_suspect =
                        has_name || !r->inspection.uuid.text[0] || str_eq(r->inspection.uuid.text, uuid.text);
                AUTO(freep) char *new_name = is_suspect ? local_resource_find_new_name(r) : NULL;

                if (new_name && (has_name || str_eq(new_name, name)))
                        return r;
        }
        return NULL;
}

/*
 * Waits until the agent has processed a `virsh domrename` of the domain. A start right after the rename needs that,
 * because the admission check identifies guests by name.
 */
static int await_rename(Job *j, const char *name, struct storaged_error *err)
{
        const uint64_t end_usec = now_usec() + AGENT_WAIT_USEC;
        LocalResource *r;

        while ((r = find_renamed(job_get_core(j), name))) {
                if (now_usec() > end_usec)
                        return error_set(err, -EAGAIN,
                                         MSG(HA_NOT_FOLLOWED_NEW_NAME_YET,
                                             "HA has not followed the new name of %s yet: see `pvesm doctor`"),
                                         r->guest.id);
                r->inspection.is_stale = true;
                background_task_schedule(r->core, &ha_agent_background_task, 0);
                TRY(job_sleep(j, POLL_USEC, err));
        }
        return 0;
}

bool ha_agent_is_starting(Core *c, const char *name)
{
        return choose_entry(c, name) == HA_ENTRY_START;
}

int job_ha_admit_domain(Job *j, const char *name, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        int r;

        TRY(await_agent(j, err));
        TRY(await_rename(j, name, err));
        /*
         * Run the admission check even if ha_is_used() is false. A request that was waiting for storaged to start
         * arrives before storaged knows whether HA is used.
         */
        r = admit(j, name, choose_entry(c, name), err);
        if (r >= 0 || r == -EPERM)
                return r;
        /*
         * Ignore the error for a guest that HA does not manage, which must be able to start while the cluster directory
         * is down. Disks on shared storages get no lease in that case anyway.
         */
        return !ha_is_used(c) || (is_agent_ready(c) && !find(c, name)) ? job_check_stop(j, err) : r;
}

void ha_agent_note_refusal(const Core *c, const char *name, int code)
{
        LocalResource *r = find(c, name);

        if (r && r->start.refusal == 0)
                r->start.refusal = code;
}

/*
 * Checks whether a systemd unit may start on this node. systemd treats `web` and `web.service` as one unit, so the
 * resource may have either name.
 */
int job_ha_admit_unit(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(freep) char *id = xasprintf("unit:%s", name), *other = NULL;

        other = str_ends_with(id, SERVICE) ? xstrndup(id, strlen(id) - strlen(SERVICE)) : xasprintf("%s" SERVICE, id);
        TRY(admit(j, id, HA_ENTRY_START, err));
        return admit(j, other, HA_ENTRY_START, err);
}

/* --- callbacks for the live migration of HA guests */

static int has_guest(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        int i = HA_NONE;

        TRY(job_ha_store_load_one(j, name, &s, &i, err));
        return i != HA_NONE && ha_store_is_managed(&s, i);
}

static int request_migration(Job *j, const char *name, const char *target, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        AUTO_JSON *answer = NULL;
        int i = HA_NONE;

        TRY(job_ha_store_load_one(j, name, &s, &i, err));
        if (i == HA_NONE)
                return error_set_about(
                        err, -EAGAIN, ABOUT(.guest = name),
                        MSG(GUEST_NO_LONGER_HA_RESOURCE, "guest %s is no longer an HA resource: try again"), name);
        job_log(j, "guest %s is an HA resource: requesting its migration to node '%s'", name, target);
        return job_ha_move(j, s.policy.resources[i].section->id, target, true, &answer, err);
}

static int admit_arrival(Job *j, const char *name, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* a full disk must not keep the guest paused */
        int n = admit(j, name, HA_ENTRY_INCOMING, err);
        const LocalResource *r = find(job_get_core(j), name);
        AUTO(freep) char *id = n >= 0 && r && is_managed_guest(r) ? xstrdup(r->guest.id) : NULL;

        if (id)
                (void) job_definition_note_arrival(j, id, &ignored);
        return n;
}

void ha_agent_open(void)
{
        static const GuestManager manager = { has_guest, request_migration, admit_arrival };

        migration_set_manager(&manager);
        ha_presence_open(ha_agent_is_behind);
}
