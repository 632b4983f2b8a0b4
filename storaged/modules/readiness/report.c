/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/readiness/report.h"

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/problem/doctor.h"
#include "modules/health/doctor/examination.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

typedef struct Report {
        json_object *nodes, *findings;
        StrList tried, unable; /* the storages whose fence a node has tried, and those that a node can't vouch for */
} Report;

static void report_deinit(Report *r)
{
        json_object_put(r->nodes);
        json_object_put(r->findings);
        strlist_deinit(&r->tried);
        strlist_deinit(&r->unable);
}

static bool is_same_finding(json_object *a, json_object *b)
{
        return str_eq(json_get_string(a, "node"), json_get_string(b, "node")) &&
               str_eq(json_get_string(a, "code"), json_get_string(b, "code")) &&
               str_eq(json_get_string(a, "object"), json_get_string(b, "object"));
}

/* Adds the findings that are not "ok", unless an earlier call has added them. */
static void add_findings(Report *r, json_object *findings)
{
        const size_t n_earlier = json_count_rows(r->findings);

        JSON_EACH (finding, findings) {
                bool is_wanted = !str_eq(json_get_string(finding, "severity"), "ok");

                for (size_t i = 0; is_wanted && i < n_earlier; i++)
                        is_wanted = !is_same_finding(finding, json_get_row(r->findings, i));
                if (is_wanted)
                        json_array_append(r->findings, json_object_get(finding));
        }
}

static void add_finding(Report *r, const char *node, const char *severity, const char *code, const char *summary,
                        const char *action)
{
        json_array_append(r->findings, JSON_OBJECT(J_STRING("node", node), J_STRING("check", "readiness"),
                                                   J_STRING("severity", severity), J_STRING("code", code),
                                                   J_STRING("summary", summary), J_STRING("action", action)));
}

static void add_silent_node(Report *r, const Core *c, const NodeAnswer *a)
{
        const Member *m = membership_find(c->members, a->node);
        const bool is_online = m && m->is_online;

        json_array_append(r->nodes,
                          JSON_OBJECT(J_STRING("node", a->node), J_STRING("state", is_online ? "silent" : "offline"),
                                      J_VALUE("storages", json_array())));
        add_finding(r, a->node, "warning", "NODE_UNREACHABLE", a->err.text,
                    is_online ? MSG(CHECK_DAEMON_RELEASE, "check that storaged runs there, in this release") : NULL);
        /* A node that is offline takes no part in a fence, but one that is only silent does. */
        for (size_t i = 0; is_online && i < c->config->n_storages; i++)
                if (storage_config_is_enabled_on(c->config->storages[i], a->node))
                        strlist_append(&r->unable, c->config->storages[i]->id);
}

static void add_node(Report *r, const NodeAnswer *a)
{
        json_array_append(r->nodes, JSON_OBJECT(J_STRING("node", a->node), J_STRING("state", "online"),
                                                J_COPY("storages", a->data)));
        add_findings(r, json_get(a->data, "findings"));
        JSON_EACH (row, json_get(a->data, "storages"))
                if (json_get(row, "can-fence") && json_get_string(row, "storage"))
                        strlist_append(json_get_bool(row, "can-fence", false) ? &r->tried : &r->unable,
                                       json_get_string(row, "storage"));
}

static int ask_nodes(Job *j, Report *r, const char *storage, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* each answer has its own */
        AUTO(answers_deinit) Answers answers = { 0 };
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;

        if (storage)
                everywhere_add_param(&form, "storage", storage);
        (void) job_ask(j, &(EverywhereCall) { .method = "POST", .path = "/readiness", .form = form.data }, &answers,
                       &ignored);
        VEC_EACH (a, &answers)
                if (a->data)
                        add_node(r, a);
                else
                        add_silent_node(r, job_get_core(j), a);
        return job_check_stop(j, err);
}

static int examine_cluster(Job *j, Report *r, bool wants_hints, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO_JSON *findings = NULL;
        AUTO_JSON *wanted = json_array();

        TRY(job_examine_cluster(j, &findings, err));
        JSON_EACH (finding, findings)
                if (wants_hints || doctor_is_problem(finding))
                        json_array_append(wanted, json_object_get(finding));
        add_findings(r, wanted);
        if (membership_is_cluster(c->members) && membership_needs_all(c->members))
                add_finding(
                        r, NULL, "info", "HA_TOO_FEW_VOTES",
                        MSG(TOO_FEW_VOTES_FOR_FAILOVER, "no guest can fail over, because the quorum needs every node"),
                        MSG(ADD_THIRD_VOTE, "add a third node or a quorum device"));
        return 0;
}

static int make_report(Job *j, const char *storage, bool wants_hints, json_object **ret, struct storaged_error *err)
{
        AUTO(report_deinit) Report r = { json_array(), json_array() };
        AUTO_JSON *fencing = json_array();

        TRY(ask_nodes(j, &r, storage, err));
        if (!storage)
                TRY(examine_cluster(j, &r, wants_hints, err));
        VEC_EACH (id, &r.tried)
                if (!strlist_has(&r.unable, *id))
                        alloc_check(json_push_unique(fencing, *id) >= 0);
        *ret = JSON_OBJECT(J_VALUE("nodes", TAKE(r.nodes)), J_VALUE("fencing-storages", TAKE(fencing)),
                           J_VALUE("findings", TAKE(r.findings)));
        return 0;
}

int job_readiness_report(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        return make_report(j, storage, false, ret, err);
}

int job_readiness_report_with_hints(Job *j, json_object **ret, struct storaged_error *err)
{
        return make_report(j, NULL, true, ret, err);
}
