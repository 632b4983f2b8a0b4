/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Predicts the effects of a node's failure. Both `ha-manager plan` and the doctor show this prediction. */
#include "modules/ha/failure-plan.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/module.h"
#include "modules/ha/admin.h"
#include "modules/ha/agent/can-fence.h"
#include "modules/ha/lasting-locks.h"
#include "modules/ha/losses.h"
#include "modules/ha/setup.h"
#include "wire/json-rows.h"

#define START_S 3u /* the estimated time to activate the volumes and start a guest */

typedef struct FailurePlan {
        const HaView *view;
        const Core *core;
        StrList lasting_locks[HA_NODES_MAX]; /* for each node, the storages on which its locks would outlive it */
        StrList pinned;                      /* the volumes that pvmove ties to one node */
        StrBuf json;
        unsigned detect_s, restart_s;
        char obstacle[640]; /* the first reason why the cluster is not ready */
} FailurePlan;

static void failure_plan_deinit(FailurePlan *o)
{
        strbuf_deinit(&o->json);
        strlist_deinit(&o->pinned);
        for (size_t i = 0; i < HA_NODES_MAX; i++)
                strlist_deinit(&o->lasting_locks[i]);
}

static const StrList *get_volumes(const HaView *v, int resource)
{
        const HaSection *s = v->store.policy.resources[resource].section;

        return s->type == HA_TYPE_UNIT ? &s->volumes : &v->profiles[resource].volumes;
}

/* A storage that does not answer is skipped: its own status reports that. */
static int find_pinned_volumes(Job *j, FailurePlan *o, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;

        for (int i = 0; i < o->view->store.policy.n_resources; i++)
                VEC_EACH (volid, get_volumes(o->view, i)) {
                        AUTO(freep) char *storage = xstrndup(*volid, strcspn(*volid, ":"));

                        if (!strlist_has(&storages, storage))
                                strlist_append(&storages, storage);
                }
        VEC_EACH (storage, &storages) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;

                (void) MODULE_CALL(list_pinned_volumes, 0, j, *storage, &o->pinned, &ignored);
        }
        return job_check_stop(j, err);
}

/* Returns why a disk would block the resource's start on another node, or NULL. The caller frees the text. */
static char *explain_blocked_disk(const FailurePlan *o, const HaFate *fate)
{
        const StrList *volumes = get_volumes(o->view, fate->resource);
        const char *locked;

        if (o->view->store.policy.resources[fate->resource].section->request != HA_REQUEST_STARTED)
                return NULL;
        VEC_EACH (volid, volumes)
                if (strlist_has(&o->pinned, *volid))
                        return xasprintf(
                                MSG(PVMOVE_PREVENTS_FAILOVER,
                                    "pvmove is moving volume '%s', which no other node can use until that ends"),
                                *volid);
        if (fate->to == HA_NONE)
                return NULL;
        locked = ha_find_lasting_lock(o->core, &o->lasting_locks[fate->from], volumes);
        return locked ? xasprintf(LASTING_LOCK_TEXT, locked) : NULL;
}

/* Writes one resource's fate, and marks it as lost if a disk would block its start. */
static void write_fate(FailurePlan *o, HaFate *fate, const char *nodes)
{
        const HaPolicy *p = &o->view->store.policy;
        const char *id = p->resources[fate->resource].section->id;
        AUTO(freep) char *why = explain_blocked_disk(o, fate);

        if (why) {
                fate->to = HA_NONE;
                fate->is_lost = true;
        } else {
                why = ha_fate_explain(o->core, o->view, &o->view->cluster, fate);
        }
        jsonw_object_begin(&o->json);
        jsonw_add_string(&o->json, "sid", id);
        jsonw_add_string(&o->json, "from", p->nodes[fate->from]);
        jsonw_add_string(&o->json, "to", fate->to == HA_NONE ? NULL : p->nodes[fate->to]);
        jsonw_add_uint(&o->json, "lost", fate->is_lost);
        jsonw_add_string(&o->json, "reason", fate->to == HA_NONE && *why ? why : NULL);
        jsonw_object_end(&o->json);
        if (fate->is_lost && !*o->obstacle)
                (void) snprintf(o->obstacle, sizeof(o->obstacle), "If %s fails, %s does not restart: %s.", nodes, id,
                                why);
}

static int write_failure(FailurePlan *o, HaNodeSet failing, const char *nodes)
{
        AUTO(ha_plan_deinit) HaPlan plan = { 0 };
        bool is_absorbed = true;
        unsigned restart_s;

        if (ha_plan_failure(&o->view->cluster, failing, &plan) < 0)
                return -ENOMEM;
        restart_s = o->detect_s + plan.wait_s + START_S;
        o->restart_s = restart_s > o->restart_s ? restart_s : o->restart_s;
        jsonw_object_begin(&o->json);
        jsonw_add_string(&o->json, "nodes", nodes);
        jsonw_add_uint(&o->json, "quorate", plan.has_quorum);
        jsonw_add_uint(&o->json, "seconds", restart_s);
        jsonw_key(&o->json, "resources");
        jsonw_array_begin(&o->json);
        VEC_EACH (fate, &plan.fates) {
                write_fate(o, fate, nodes);
                is_absorbed &= !fate->is_lost;
        }
        jsonw_array_end(&o->json);
        jsonw_add_uint(&o->json, "absorbed", is_absorbed);
        jsonw_object_end(&o->json);
        return 0;
}

static int write_failures(FailurePlan *o, const char *failing, struct storaged_error *err)
{
        const HaPolicy *p = &o->view->store.policy;
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        HaNodeSet set = 0;
        int r = strlist_split(&names, failing ?: "", ",");

        for (size_t i = 0; r >= 0 && i < names.n; i++) {
                int node = ha_locate_node(p, "fail", names.items[i], err);

                if (node < 0)
                        return node;
                set |= ha_node_bit(node);
        }
        jsonw_key(&o->json, "failures");
        jsonw_array_begin(&o->json);
        if (r >= 0 && set)
                r = write_failure(o, set, failing);
        for (int i = 0; r >= 0 && !set && i < p->n_nodes; i++)
                if (o->view->node_facts[i].is_member)
                        r = write_failure(o, ha_node_bit(i), p->nodes[i]);
        jsonw_array_end(&o->json);
        return r < 0 ? error_oom(err) : 0;
}

static void write_hazards(FailurePlan *o, const HaHazards *hazards)
{
        jsonw_key(&o->json, "problems");
        jsonw_array_begin(&o->json);
        VEC_EACH (h, hazards) {
                jsonw_object_begin(&o->json);
                jsonw_add_string(&o->json, "code", h->code);
                jsonw_add_string(&o->json, "object", *h->object ? h->object : NULL);
                jsonw_add_string(&o->json, "summary", h->text);
                jsonw_add_string(&o->json, "action", h->action);
                jsonw_object_end(&o->json);
                if (!*o->obstacle)
                        (void) snprintf(o->obstacle, sizeof(o->obstacle), "HA is not safe: %s; %s.", h->text,
                                        h->action);
        }
        jsonw_array_end(&o->json);
}

static const char *find_standstill(const Core *c, const HaStore *s)
{
        if (s->policy.n_resources == 0)
                return "No guest is under HA.";
        if (!membership_is_quorate(c->members))
                return "This node has no quorum.";
        return s->mode == HA_ARMED ? "" : "HA is disarmed: no guest restarts.";
}

int job_ha_failure_plan(Job *j, const char *failing, json_object **ret, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(ha_view_deinit) HaView v = { 0 };
        AUTO(ha_hazards_deinit) HaHazards hazards = { 0 };
        AUTO(failure_plan_deinit) FailurePlan o = { .view = &v, .core = c };
        int r;

        ha_can_fence_refresh(job_get_core(j));
        TRY(job_ha_view_load(j, &v, err));
        TRY(job_ha_find_hazards(j, &v, &hazards, o.lasting_locks, err));
        TRY(find_pinned_volumes(j, &o, err));
        o.detect_s = (unsigned) ((membership_get_stall_usec(c->members) + USEC_PER_SEC - 1) / USEC_PER_SEC);
        (void) snprintf(o.obstacle, sizeof(o.obstacle), "%s", find_standstill(c, &v.store));
        jsonw_object_begin(&o.json);
        write_hazards(&o, &hazards);
        r = write_failures(&o, failing, err);
        jsonw_add_uint(&o.json, "armed", v.store.mode == HA_ARMED);
        jsonw_add_uint(&o.json, "ready", !*o.obstacle);
        if (!*o.obstacle)
                (void) snprintf(o.obstacle, sizeof(o.obstacle), "%s may fail; %s guests restart in about %u s.",
                                failing ?: "Any one node", failing && strchr(failing, ',') ? "their" : "its",
                                o.restart_s);
        jsonw_add_string(&o.json, "summary", o.obstacle);
        jsonw_object_end(&o.json);
        if (r >= 0 && (strbuf_error(&o.json) < 0 || json_parse(o.json.data, o.json.len, ret) < 0))
                r = error_oom(err);
        return r;
}
