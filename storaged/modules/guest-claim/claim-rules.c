/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-claim/claim-rules.h"

#include <errno.h>
#include <stdio.h>

/*
 * The maximum age of an HA agent's last status when its node is lost. An agent writes its status every 10 s, and
 * Corosync needs some time to notice that a node is gone.
 */
#define HA_STATUS_AGE_S 60
/*
 * How long the lock of a Proxmox VE HA agent is certain to last after the agent has written its last status. The lock
 * lasts 120 s from its last renewal, but that renewal may precede the status by one iteration of the agent's loop.
 */
#define HA_LOCK_LIFE_S 100

#define HELD "volume '%s' is active on node '%s', "

int claim_check_release(const ReleaseFacts *f, const char *volid, const char *here, struct storaged_error *err)
{
        if (f->user)
                return error_set(
                        err, -EBUSY,
                        HELD "where guest %s is running on it: stop that guest, or use `pvesm shared-volume add` if "
                             "the guests are meant to share the disk",
                        volid, here, f->user);
        if (f->is_migrating || f->is_moving)
                return error_set(err, -EBUSY, HELD "and is being %s: wait for that to end", volid, here,
                                 f->is_moving ? "moved" : "migrated");
        if (f->pid > 0)
                return error_set(err, -EBUSY, HELD "where process %u has activated it: wait for that process to end",
                                 volid, here, f->pid);
        if (f->configured)
                return error_set(err, -EBUSY,
                                 HELD "where the configuration of guest %s names it: deactivate it there, or use "
                                      "`pvesm shared-volume add` if the guests are meant to share the disk",
                                 volid, here, f->configured);
        return 0;
}

/*
 * Returns whether an unused lease is released on this occasion. A volume that was activated by hand stays active for as
 * long as possible, because somebody may be about to use it.
 */
bool claim_idle_may_end(const IdleFacts *f, enum idle_occasion occasion)
{
        if (occasion == IDLE_SHUTDOWN)
                return true;
        if (occasion == IDLE_STOP)
                return f->was_taken_by_task || f->has_guest_left;
        return f->was_taken_by_task && f->has_guest_left;
}

static bool is_given_up(const HaFacts *f)
{
        const char *state = json_get_string(json_get(f->manager, "node_status"), f->node);

        return str_eq(state, "unknown") || str_eq(state, "gone");
}

/*
 * An agent that evacuates its node or stops its guests keeps the watchdog until they are gone, and then releases the
 * lock. Its status does not change at that moment, so only the lock tells. An agent that restarts closes the watchdog
 * under running guests.
 */
static bool was_armed(const HaFacts *f)
{
        const char *state = json_get_string(f->agent, "state"), *mode = json_get_string(f->agent, "mode");

        if (str_eq(state, "active") && str_eq(mode, "active"))
                return true;
        if (!str_eq(state, "active") && !str_eq(state, "maintenance"))
                return false;
        return f->loss.had_lock && (str_eq(mode, "maintenance") || str_eq(mode, "shutdown"));
}

/*
 * Tells whether Proxmox VE's HA has fenced a node. This combines three facts, because none is enough alone: the status
 * of the node's HA agent, the agent's lock, and the HA manager's status.
 *
 * An agent feeds the watchdog only while it renews its lock. The manager takes that lock when it has expired, long
 * after the watchdog has reset the node. But the manager also gets the lock at once from an agent that was idle or
 * shutting down, and had closed its watchdog. And the manager lists the node as "unknown" both before and after fencing
 * it.
 */
enum ha_verdict claim_judge_ha(const HaFacts *f)
{
        const uint64_t last_s = json_get_uint(f->agent, "timestamp", 0);
        /* The status looks old to a node that was itself down at the time of the loss. */
        const bool is_recent = last_s + HA_STATUS_AGE_S >= f->loss.left_s;
        const uint64_t lost_s = is_recent ? f->loss.left_s : f->loss.earliest_s;

        if (!was_armed(f) || (!is_recent && !f->is_agent_of_last_boot))
                return HA_UNARMED;
        if (f->lock_s <= lost_s || f->lock_s < last_s + HA_LOCK_LIFE_S)
                return HA_PENDING;
        return is_given_up(f) ? HA_FENCED : HA_PENDING;
}

static json_object *find_service(const HaFacts *f, const char *type, const char *vmid)
{
        char sid[32];

        (void) snprintf(sid, sizeof(sid), "%s:%s", type, vmid);
        return json_get(json_get(f->manager, "service_status"), sid);
}

/* The manager takes the lost node's agent lock before it recovers a guest. An older lock is the agent's own. */
bool claim_is_recovered(const HaFacts *f, const char *vmid, const char *node)
{
        json_object *service = find_service(f, "vm", vmid);

        if (!service)
                service = find_service(f, "ct", vmid);
        if (!str_eq(json_get_string(service, "node"), node) || !str_eq(json_get_string(service, "state"), "started"))
                return false;
        return is_given_up(f) && f->lock_s > 0 && f->lock_s >= f->loss.earliest_s;
}

enum guest_mover claim_judge_mover(const MoverFacts *f)
{
        if (f->is_recovered)
                return MOVER_HA;
        if (f->is_named_on_holder)
                return MOVER_NOBODY;
        if (f->is_old_guest || f->has_ha_guest || !f->are_ha_guests_known)
                return MOVER_UNKNOWN;
        return MOVER_ADMINISTRATOR;
}
