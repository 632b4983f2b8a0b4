/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks whether an HA guest may start or resume on this node. A node without quorum may not know that a guest has
 * become an HA resource. That is safe, because such a node can't get a lease either.
 */
#include "modules/ha-state/gate.h"

#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "core/nodes/guard-client.h"
#include "modules/ha-state/definition.h"
#include "modules/ha-state/record-kinds.h"
#include "modules/ha-state/report.h"
#include "modules/ha-state/store.h"

#define ARM_WAIT_USEC (15 * USEC_PER_SEC)
#define POLL_USEC (100 * USEC_PER_MSEC)

enum { GATE_E_UNARMED = 1 };

static int refuse(const HaStore *s, int resource, enum ha_entry entry, struct storaged_error *err)
{
        const char *id = s->policy.resources[resource].section->id, *node = s->policy.nodes[s->self];
        const HaNodeRecord *n = &s->nodes[s->self];
        const HaRecord *r = &s->records[resource];

        if (n->state == HA_NODE_DOWN)
                return error_set(err, -EPERM, MSG(HA_RESOURCE_NODE, "%s is an HA resource, and node '%s' %s"), id, node,
                                 MSG(FENCED_REBOOT, "was fenced: reboot it"));
        if (n->state != HA_NODE_UP || ha_node_is_stopping(n))
                return error_set(err, -EPERM, MSG(HA_RESOURCE_NODE, "%s is an HA resource, and node '%s' %s"), id, node,
                                 n->state == HA_NODE_NEW
                                         ? MSG(HAS_NOT_JOINED_YET, "has not joined yet: see ha-manager status")
                                         : MSG(SHUTTING_DOWN_STARTS_NONE,
                                               "is shutting down: it starts none until its next boot"));
        if (r->owner != s->self)
                return error_set(err, -EPERM,
                                 MSG(HA_RESOURCE_NODE_MOVE,
                                     "%s is an HA resource of node '%s': move it with ha-manager migrate %s %s"),
                                 id, r->owner == HA_NONE ? "?" : s->policy.nodes[r->owner], id, node);
        if (entry == HA_ENTRY_MANUAL)
                return error_set(
                        err, -EPERM,
                        MSG(HA_RESOURCE_STATE, "%s is an HA resource in the state %s: try again when that has ended"),
                        id, ha_state_names[r->state]);
        return error_set(err, -EPERM,
                         MSG(HA_RESOURCE_STATE_USE,
                             "%s is an HA resource in the state %s: use ha-manager set %s --state started"),
                         id, ha_state_names[r->state], id);
}

static bool awaits_watchdog(const HaStore *s, int resource, enum ha_entry entry)
{
        HaNodeRecord armed = s->nodes[s->self];

        armed.is_on_standby = false;
        return ha_gate_admits(&s->records[resource], &armed, s->self, entry);
}

/*
 * Returns 1 if this node's definition of the guest may name outdated images, else 0. Only a start by HA updates the
 * definition and searches for newer images, because libvirt can't be called from its own hook.
 */
static int may_be_outdated(Job *j, const char *id, const HaRecord *record, struct storaged_error *err)
{
        AUTO(ha_profile_deinit) HaProfile profile = { 0 };
        AUTO(freep) char *published = NULL, *seen_here = NULL;
        const Core *c = job_get_core(j);

        /* Until the owner node has confirmed the guest, the local definition is the only one, so it is current. */
        if (!record->is_guarded)
                return 0;
        if (record->lost_s > 0)
                return 1;
        TRY(job_ha_profile_read(j, id, &profile, err));
        if (profile.last.has_ended_unseen && !str_eq(profile.last.node, c->node))
                return 1;
        TRY(job_ha_definition_read(j, id, &published, err));
        TRY(record_load_text(&c->paths, &ha_synced_record_kind, id, &seen_here, err));
        return published && !str_eq(published, seen_here);
}

/* Checks once whether the guest may run here. Returns GATE_E_UNARMED if the watchdog has yet to be armed. */
static int check_entry(Job *j, const char *name, enum ha_entry entry, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        uint64_t asked_usec = now_usec();
        const HaRecord *record;
        int i = HA_NONE, r;

        TRY(job_ha_store_load_one(j, name, &s, &i, err));
        if (i == HA_NONE)
                return 0;
        TRY(membership_check_quorum(job_get_core(j)->members, err));
        record = &s.records[i];
        if (entry == HA_ENTRY_MANUAL && record->owner == s.self && !record->is_released) {
                /*
                 * If the local definition may be outdated, apply the rules for a start by HA. The guest may then start
                 * only if HA has ordered that start anyway.
                 */
                if (TRY(may_be_outdated(j, s.policy.resources[i].section->id, record, err)) > 0)
                        entry = HA_ENTRY_START;
        }
        if (!ha_gate_admits(record, &s.nodes[s.self], s.self, entry))
                return awaits_watchdog(&s, i, entry) ? GATE_E_UNARMED : refuse(&s, i, entry, err);
        if (record->state == HA_STATE_NEW || record->is_released)
                return 0;
        r = job_guard_admit(j, entry == HA_ENTRY_RESUME ? NULL : s.policy.resources[i].section->id, NULL, asked_usec,
                            err);
        /*
         * Let an incoming migration retry. A gap in the quorum checks is temporary, and a final refusal would lose the
         * migrating guest's memory.
         */
        if (r == -EPERM && entry == HA_ENTRY_INCOMING)
                r = err->code = -EAGAIN;
        return r;
}

/* Waits for the watchdog if necessary, because a migration may arrive before this node's agent has armed it. */
int job_ha_gate(Job *j, const char *name, enum ha_entry entry, struct storaged_error *err)
{
        const uint64_t deadline = now_usec() + ARM_WAIT_USEC;
        int r = check_entry(j, name, entry, err);

        while (r == GATE_E_UNARMED && now_usec() < deadline) {
                TRY(job_sleep(j, POLL_USEC, err));
                r = check_entry(j, name, entry, err);
        }
        if (r == GATE_E_UNARMED)
                return error_set(
                        err, -EPERM,
                        MSG(NODE_NOT_ARMED_WATCHDOG, "node '%s' has not armed its watchdog: see ha-manager plan"),
                        job_get_core(j)->node);
        return r;
}

static bool is_unit_of(const HaSection *resource, const Guest *g)
{
        for (size_t i = 0; resource->type == HA_TYPE_UNIT && i < resource->volumes.n; i++)
                if (guest_find_drive(g, resource->volumes.items[i]))
                        return true;
        return false;
}

int job_ha_gate_resume(Job *j, const Guest *g, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        int none;

        if (!ha_is_used(job_get_core(j)))
                return 0;
        if (g->owner == GUEST_LIBVIRT)
                return job_ha_gate(j, g->name ?: g->id, HA_ENTRY_RESUME, err);
        TRY(job_ha_store_load_one(j, "", &s, &none, err));
        for (int i = 0; i < s.policy.n_resources; i++)
                if (is_unit_of(s.policy.resources[i].section, g))
                        TRY(job_ha_gate(j, s.policy.resources[i].section->id, HA_ENTRY_RESUME, err));
        return 0;
}
