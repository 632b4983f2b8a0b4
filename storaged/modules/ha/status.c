/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The `status` texts match Proxmox VE's, because scripts read them. Our own details are in additional members. */
#include "modules/ha/status.h"

#include <time.h>

#include "base/macro.h"
#include "cluster/membership.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define TEXT_SIZE 512

static const char *show_time(uint64_t seconds, char buf[static 32])
{
        time_t t = (time_t) seconds;
        struct tm tm;

        return seconds > 0 && localtime_r(&t, &tm) && strftime(buf, 32, "%a %b %e %H:%M:%S %Y", &tm) ? buf : "never";
}

static const char *get_node_name(const HaView *v, int node)
{
        return node == HA_NONE ? NULL : v->store.policy.nodes[node];
}

static void begin_row(StrBuf *b, const char *type, const char *name, const char *node, const char *status)
{
        char id[TEXT_SIZE];

        (void) snprintf(id, sizeof(id), "%s%s%s", type, name ? ":" : "", name ?: "");
        jsonw_object_begin(b);
        jsonw_add_string(b, "id", id);
        jsonw_add_string(b, "type", type);
        jsonw_add_string(b, "node", node);
        jsonw_add_string(b, "status", status);
}

static void write_head(const Core *c, const HaView *v, StrBuf *b)
{
        bool is_quorate = membership_is_quorate(c->members), is_disarmed = v->store.mode != HA_ARMED;
        const char *manager = get_node_name(v, v->manager);
        const char *mode = v->store.mode == HA_DISARMED_FREEZE ? "freeze" : "ignore";
        bool has_watchdog = v->store.self != HA_NONE && ha_node_is_guarded(&v->store.nodes[v->store.self]);
        const char *readiness = (manager && !membership_needs_all(c->members)) || has_watchdog ? "armed" : "standby";
        const char *armed = is_disarmed ? "disarmed" : readiness;
        char text[TEXT_SIZE], time[32];

        (void) snprintf(text, sizeof(text), "No quorum on node '%s'!", c->node);
        begin_row(b, "quorum", NULL, c->node, is_quorate ? "OK" : text);
        jsonw_add_uint(b, "quorate", is_quorate);
        jsonw_object_end(b);
        if (manager) {
                (void) snprintf(text, sizeof(text), "%s (%s, %s)", manager,
                                v->store.policy.n_resources > 0 ? "active" : "idle",
                                show_time(v->heartbeat_s[v->manager], time));
                begin_row(b, "master", NULL, manager, text);
                jsonw_add_uint(b, "timestamp", v->heartbeat_s[v->manager]);
                jsonw_object_end(b);
        }
        (void) snprintf(text, sizeof(text), "disarmed, resource mode: %s", mode);
        for (int i = 0; i < v->store.policy.n_nodes; i++)
                if (v->store.nodes[i].state == HA_NODE_UP && v->store.nodes[i].watchdog_s > 0)
                        (void) snprintf(text, sizeof(text), "disarming, node '%s' is still armed, resource mode: %s",
                                        get_node_name(v, i), mode);
        begin_row(b, "fencing", NULL, manager ?: c->node, is_disarmed ? text : armed);
        jsonw_add_string(b, "armed-state", armed);
        jsonw_add_string(b, "resource_mode", is_disarmed ? mode : NULL);
        jsonw_object_end(b);
}

static const char *get_agent_state(const HaView *v, int i)
{
        const HaNodeRecord *n = &v->store.nodes[i];

        if (n->state == HA_NODE_DOWN)
                return "down";
        if (n->state == HA_NODE_LEFT || n->shutdown != HA_SHUTDOWN_NONE)
                return "shutdown mode";
        if (n->is_in_maintenance)
                return "maintenance mode";
        if (!v->node_facts[i].is_member)
                return "offline";
        if (v->store.policy.n_resources == 0)
                return "idle";
        return v->node_facts[i].is_answering ? "active" : "not answering";
}

static void write_node(const HaView *v, int i, StrBuf *b)
{
        const HaNodeRecord *n = &v->store.nodes[i];
        const char *name = get_node_name(v, i);
        char text[TEXT_SIZE], time[32];

        (void) snprintf(text, sizeof(text), "%s (%s, watchdog %s, %s)", name, get_agent_state(v, i),
                        n->watchdog_s > 0 ? "active" : "standby", show_time(v->heartbeat_s[i], time));
        begin_row(b, "lrm", name, name, text);
        jsonw_add_uint(b, "timestamp", v->heartbeat_s[i]);
        jsonw_add_string(b, "state", get_agent_state(v, i));
        jsonw_add_uint(b, "maintenance", n->is_in_maintenance);
        jsonw_add_uint(b, "watchdog", n->watchdog_s);
        jsonw_add_uint(b, "power_agent", v->node_facts[i].has_power_agent);
        jsonw_add_uint(b, "fenced", v->node_facts[i].is_fenced);
        jsonw_add_string(b, "proof", n->state == HA_NODE_DOWN ? ha_proof_names[n->proof] : NULL);
        jsonw_object_end(b);
}

/*
 * Returns whether the guest runs. When a guest ends, its owner node reports `is_running` as false at once, but changes
 * the reported outcome only once it knows why the guest has ended.
 */
static bool is_running(const HaView *v, int i)
{
        const HaRecord *r = &v->store.records[i];
        const char *id = v->store.policy.resources[i].section->id;
        const HaReportRow *row = r->owner == HA_NONE ? NULL : ha_node_report_find(&v->reports[r->owner], id);

        return ha_get_outcome(r, &v->facts[i]) == HA_OUTCOME_RUNNING && row && row->is_running;
}

/* Returns the state to display, which reflects a request even before the manager has acted on it. */
static const char *get_shown_state(const HaView *v, int i)
{
        enum ha_request request = v->store.policy.resources[i].section->request;
        enum ha_state state = v->store.records[i].state;

        if (v->store.mode == HA_DISARMED_IGNORE)
                return "ignore";
        if (request == HA_REQUEST_IGNORED)
                return "ignored";
        if (state == HA_STATE_STOPPED && request != HA_REQUEST_STOPPED)
                return request == HA_REQUEST_STARTED ? "starting" : "disabled";
        if (state == HA_STATE_STARTED && request != HA_REQUEST_STARTED)
                return "stopping";
        if (state == HA_STATE_STARTED)
                return is_running(v, i) ? "started" : "starting";
        return state == HA_STATE_ERROR && request == HA_REQUEST_DISABLED ? "clearing error flag"
                                                                         : ha_state_names[state];
}

static void write_subject(HaSubject subject, StrBuf *b)
{
        if (!subject.kind)
                return;
        jsonw_key(b, "reason_about");
        jsonw_object_begin(b);
        jsonw_add_string(b, subject.kind, subject.name);
        jsonw_object_end(b);
}

static void write_resource(const HaView *v, int i, HaStatus status, StrBuf *b)
{
        const HaSection *s = v->store.policy.resources[i].section;
        const HaRecord *r = &v->store.records[i];
        const char *node = get_node_name(v, r->owner);
        char text[TEXT_SIZE];

        (void) snprintf(text, sizeof(text), "%s (%s, %s)", s->id, node ?: "---", get_shown_state(v, i));
        begin_row(b, "service", s->id, node, text);
        jsonw_add_string(b, "sid", s->id);
        jsonw_add_string(b, "state", get_shown_state(v, i));
        jsonw_add_string(b, "crm_state", r->state == HA_STATE_NEW ? NULL : ha_state_names[r->state]);
        jsonw_add_string(b, "request_state", ha_request_names[s->request]);
        jsonw_add_string(b, "group", s->group);
        jsonw_add_string(b, "comment", s->comment);
        jsonw_add_uint(b, "max_restart", s->max_restart);
        jsonw_add_uint(b, "max_relocate", s->max_relocate);
        jsonw_add_uint(b, "failback", s->has_failback);
        jsonw_add_string(b, "target", get_node_name(v, r->target != HA_NONE ? r->target : r->wish));
        jsonw_add_string(b, "error", ha_view_get_error(v, i, status));
        if (status.reason != HA_REASON_NONE) {
                jsonw_add_string(b, "reason_code", ha_reason_names[status.reason]);
                jsonw_add_string(b, "reason", ha_status_describe(&v->cluster, i, status, text, sizeof(text)));
                write_subject(ha_status_get_subject(&v->cluster, i, status), b);
        }
        if (status.until_usec > v->cluster.now_usec)
                jsonw_add_uint(b, "wait", (status.until_usec - v->cluster.now_usec - 1) / USEC_PER_SEC + 1);
        jsonw_object_end(b);
}

int ha_status_write(const Core *c, const HaView *v, StrBuf *b)
{
        AUTO(ha_decision_deinit) HaDecision d = { 0 };

        if (ha_view_explain(v, &d) < 0)
                return -ENOMEM;
        jsonw_array_begin(b);
        write_head(c, v, b);
        for (int i = 0; i < v->store.policy.n_nodes; i++)
                write_node(v, i, b);
        for (int i = 0; i < v->store.policy.n_resources; i++)
                write_resource(v, i, d.statuses[i], b);
        jsonw_array_end(b);
        return 0;
}

/* --- writing the answer of the route status/manager_status */

static void begin_member(StrBuf *b, const char *key)
{
        jsonw_key(b, key);
        jsonw_object_begin(b);
}

static const char *get_node_status(const HaNodeRecord *n, bool is_member)
{
        if (n->state == HA_NODE_DOWN)
                return "fence";
        if (!is_member)
                return "unknown";
        return n->is_in_maintenance ? "maintenance" : "online";
}

void ha_manager_status_write(const Core *c, const HaView *v, StrBuf *b)
{
        const HaPolicy *p = &v->store.policy;

        jsonw_object_begin(b);
        begin_member(b, "quorum");
        jsonw_add_string(b, "node", c->node);
        jsonw_add_uint(b, "quorate", membership_is_quorate(c->members));
        jsonw_object_end(b);
        begin_member(b, "manager_status");
        jsonw_add_string(b, "master_node", get_node_name(v, v->manager));
        if (v->manager != HA_NONE)
                jsonw_add_uint(b, "timestamp", v->heartbeat_s[v->manager]);
        begin_member(b, "node_status");
        for (int i = 0; i < p->n_nodes; i++)
                jsonw_add_string(b, p->nodes[i], get_node_status(&v->store.nodes[i], v->node_facts[i].is_member));
        jsonw_object_end(b);
        begin_member(b, "service_status");
        for (int i = 0; i < p->n_resources; i++) {
                begin_member(b, p->resources[i].section->id);
                jsonw_add_string(b, "node", get_node_name(v, v->store.records[i].owner));
                jsonw_add_string(b, "state", ha_state_names[v->store.records[i].state]);
                jsonw_add_string(b, "target", get_node_name(v, v->store.records[i].target));
                jsonw_add_uint(b, "running", is_running(v, i));
                jsonw_object_end(b);
        }
        jsonw_object_end(b);
        jsonw_object_end(b);
        begin_member(b, "lrm_status");
        for (int i = 0; i < p->n_nodes; i++) {
                begin_member(b, p->nodes[i]);
                jsonw_add_string(b, "mode", v->store.nodes[i].is_in_maintenance ? "maintenance" : "active");
                jsonw_add_string(b, "state", get_agent_state(v, i));
                jsonw_add_uint(b, "timestamp", v->heartbeat_s[i]);
                jsonw_object_end(b);
        }
        jsonw_object_end(b);
        jsonw_object_end(b);
}

int job_ha_add_node_states(Job *j, json_object *rows, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(ha_store_deinit) HaStore s = { 0 };
        json_object *row;

        if (job_ha_store_load(j, &s, &ignored) < 0)
                return job_check_stop(j, err);
        for (size_t i = 0; (row = json_get_row(rows, i)); i++) {
                bool is_online = str_eq(json_get_string(row, "status"), "online");
                int node = str_eq(json_get_string(row, "type"), "node")
                                   ? ha_policy_find_node(&s.policy, json_get_string(row, "node"))
                                   : HA_NONE;

                if (node != HA_NONE)
                        JSON_SET(row, J_STRING("hastate", get_node_status(&s.nodes[node], is_online)));
        }
        return 0;
}
