/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks whether each HA guest could start on this node. The check is repeated after a new definition, a failed start,
 * a failover, or a change of the node's setup.
 */
#include "modules/ha/agent/fitness.h"

#include <errno.h>
#include <net/if.h>
#include <string.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "core/job/record.h"
#include "modules/ha-state/definition.h"
#include "modules/ha/agent/agent.h"
#include "modules/ha/module-state.h"

#define FIT_USEC (300 * USEC_PER_SEC)
/* polling interval; no event reports a hung libvirtd or a missing file */
#define SPOT_CHECK_USEC (15 * USEC_PER_SEC)
#define UNFIT_USEC (10 * USEC_PER_SEC)
#define DOUBLINGS_MAX 3u

const char *ha_fitness_get_obstacle(const LocalResource *r)
{
        const HaAgent *a = ha_module_state(r->core)->agent;

        if (a->watchdog.code < 0)
                return a->watchdog.text;
        return local_resource_is_domain(r) && a->libvirt.code < 0 ? a->libvirt.text : r->fitness.obstacle;
}

void ha_fitness_schedule_check(LocalResource *r)
{
        r->fitness.due_usec = 0;
        background_task_schedule(r->core, &ha_fitness_background_task, 0);
}

void ha_fitness_note_failure(LocalResource *r, const char *why)
{
        if (ha_fitness_get_obstacle(r) &&
            r->fitness.unfit_until_usec < now_usec()) /* a check has already found the cause */
                return;
        str_assign(&r->fitness.obstacle, why);
        r->fitness.due_usec = r->fitness.unfit_until_usec =
                now_usec() + (UNFIT_USEC << MIN(r->fitness.n_unfit_starts, DOUBLINGS_MAX));
        r->fitness.n_unfit_starts++;
        background_task_schedule(r->core, &ha_fitness_background_task, UNFIT_USEC);
}

/* Returns a checksum of the network interfaces, without those of guests and containers, which come and go. */
static uint64_t hash_interfaces(void)
{
        struct if_nameindex *all = if_nameindex();
        uint64_t sum = 0;

        for (const struct if_nameindex *i = all; i && i->if_name; i++)
                if (!str_skip(i->if_name, "vnet") && !strstr(i->if_name, "tap") && !str_skip(i->if_name, "veth"))
                        sum = sum * 31 + i->if_index;
        if (all)
                if_freenameindex(all);
        return sum;
}

/* Schedules a check of all resources if this node's network, libvirt setup or packages have changed. */
static void follow_node(Core *c)
{
        static const char *const places[] = { "/run/libvirt/storage", "/etc/libvirt/secrets", "/etc/libvirt/nwfilter",
                                              "/etc/libvirt/qemu/networks", "/var/log/dpkg.log" };
        uint64_t sum = hash_interfaces();
        LocalResource *r;

        for (size_t i = 0; i < ELEMENTSOF(places); i++) {
                AUTO(freep) char *path = xasprintf("%s%s", c->paths.root, places[i]);
                FsSeen seen;

                if (fs_look(path, &seen) >= 0)
                        sum += seen.mtime_ns;
        }
        if (sum != ha_module_state(c)->agent->node_seen)
                LIST_FOREACH (r, &ha_module_state(c)->agent->local_resources, entry)
                        ha_fitness_schedule_check(r);
        ha_module_state(c)->agent->node_seen = sum;
}

static void take_answer(LocalResource *r, int code, const struct storaged_error *why)
{
        HaAgent *a = ha_module_state(r->core)->agent;
        bool is_down = local_resource_is_domain(r) && (code == -ECONNREFUSED || code == -ENOPKG || code == -ETIMEDOUT);

        if (!str_eq(ha_fitness_get_obstacle(r), code < 0 ? why->text : NULL))
                background_task_schedule(r->core, &ha_agent_background_task, 0);
        if (local_resource_is_domain(r))
                a->libvirt = is_down ? *why : (struct storaged_error) STORAGED_ERROR_INIT;
        if (code == 0 && now_usec() < r->fitness.unfit_until_usec)
                r->fitness.due_usec = r->fitness.unfit_until_usec;
        else if (!is_down)
                str_assign(&r->fitness.obstacle, code < 0 ? why->text : NULL);
}

void job_ha_fitness_check(Job *j, LocalResource *r)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) char *id = xstrdup(r->guest.id), *name = xstrdup(r->guest.name);
        AUTO(freep) char *accepted = xstrdup(r->fitness.accepted);
        int code;

        r->fitness.due_usec = now_usec() + FIT_USEC;
        if (!id || !name)
                return;
        AUTO(ha_definition_deinit) HaDefinition link = { 0 };
        if (local_resource_is_domain(r))
                (void) job_ha_definition_identify(j, id, &link, &why); /* the check fails for the same reason */
        r = local_resource_find(job_get_core(j), id);
        if (!r)
                return;
        memcpy(r->fitness.uuid, link.uuid, sizeof(link.uuid));
        code = r->guest.runner->check_fit(j, id, name, &accepted, &why);
        r = local_resource_find(job_get_core(j), id);
        if (r)
                str_assign(&r->fitness.accepted, accepted);
        if (r && code != -ENODATA && code != -ECANCELED)
                take_answer(r, code, &why);
        if (r && code < 0) {
                r->fitness.due_usec = MIN(r->fitness.due_usec, now_usec() + UNFIT_USEC);
                background_task_schedule(r->core, &ha_fitness_background_task, UNFIT_USEC);
        }
}

/* Checks one resource in each run. While libvirt is down, the result applies to all domains. */
static int run(Job *j, void *data, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        LocalResource *r, *next = NULL;
        uint64_t now = now_usec();

        (void) data, (void) err;
        follow_node(c);
        LIST_FOREACH (r, &ha_module_state(c)->agent->local_resources, entry)
                if (!next || r->fitness.due_usec < next->fitness.due_usec)
                        next = r;
        if (next && MIN(next->fitness.due_usec, ha_module_state(c)->agent->spot_check_usec) > now) {
                background_task_schedule(c, &ha_fitness_background_task,
                                         MIN(next->fitness.due_usec, ha_module_state(c)->agent->spot_check_usec) - now);
        } else if (next) {
                ha_module_state(c)->agent->spot_check_usec = now + SPOT_CHECK_USEC;
                job_ha_fitness_check(j, next);
                background_task_schedule(c, &ha_fitness_background_task,
                                         ha_module_state(c)->agent->libvirt.code < 0 ? UNFIT_USEC : 0);
        }
        return 0;
}

/* Returns whether the file is the guest's record, HA's link to it, or the copy that a node of 0.6.0 writes. */
static bool has_definition_in(const LocalResource *r, const char *path)
{
        const char *record = str_skip(path, "priv/storaged/domains/");
        const char *link = str_skip(path, "priv/storaged/ha/links/"),
                   *copy = str_skip(path, "priv/storaged/ha/guests/");
        AUTO(freep) char *name = NULL;

        if (record)
                return r->fitness.uuid[0] && str_eq(str_skip(record, r->fitness.uuid), ".json");
        if (record_name(r->guest.id, &name) < 0)
                return false;
        if (link)
                return str_eq(str_skip(link, name), ".json");
        return copy && str_eq(str_skip(copy, name), ".xml");
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        LocalResource *r;

        if (ha_module_state(c)->agent &&
            e->trigger == WAKE_ON_MEMBERS) { /* check now, to detect a hung libvirtd before a failover */
                ha_module_state(c)->agent->spot_check_usec = 0;
                background_task_schedule(c, &ha_fitness_background_task, 0);
        }
        if (!ha_module_state(c)->agent || !e->path)
                return;
        LIST_FOREACH (r, &ha_module_state(c)->agent->local_resources, entry)
                if (has_definition_in(r, e->path))
                        ha_fitness_schedule_check(r);
}

const BackgroundTask ha_fitness_background_task = {
        .name = "ha",
        .id = "fitness",
        .wake_on = WAKE_ON_MEMBERS,
        .files = WATCHED_FILES("priv/storaged/domains*", "priv/storaged/ha/links*", "priv/storaged/ha/guests*"),
        .on_event = on_event,
        .run = run,
        .is_paced = true,
};
