/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes that give each guest and each node of the cluster one state, with its problems. */
#include "access/access.h"
#include "api/route.h"
#include "api/visible.h"
#include "base/try.h"
#include "core/problem/cluster-problems.h"
#include "modules/guest/guest-permission.h"
#include "modules/health/states/guest-list.h"
#include "modules/health/states/node-states.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static bool is_auditor(const Request *r)
{
        return access_may(r->core, r->user, PRIV_SYS_AUDIT, "/", NULL);
}

static int list_guests(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL, *problems = NULL;

        TRY(job_list_cluster_guests(j, params_get_bool(&r->params, "thorough", false), &answer, err));
        rows_keep(r, json_get(answer, "guests"), guest_row_is_shown);
        TRY(job_problems_of_cluster(j, &problems, err));
        JSON_EACH (guest, json_get(answer, "guests"))
                JSON_SET(guest, J_VALUE("problems", visible_guest_problems(r, problems, json_get_string(guest, "id"),
                                                                           is_auditor(r))));
        /* The reason why a node can't list its guests may name one of them. */
        JSON_EACH (node, json_get(answer, "unasked"))
                if (!access_may(r->core, r->user, PRIV_SYS_AUDIT, "/nodes", json_get_string(node, "node"))) {
                        json_object_object_del(node, "reason");
                        json_object_object_del(node, "reason_msg");
                }
        *ret = TAKE(answer);
        return 0;
}

static int list_nodes(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *rows = NULL, *problems = NULL;

        TRY(job_list_node_states(j, &rows, err));
        TRY(job_problems_of_cluster(j, &problems, err));
        AUTO_JSON *shown = json_checked(visible_problems(r, problems, is_auditor(r)));

        JSON_EACH (row, rows)
                JSON_SET(row, J_VALUE("problems", problems_select(shown, "member", json_get_string(row, "node"))));
        *ret = TAKE(rows);
        return 0;
}

static const ParamSpec guest_params[] = {
        { .name = "thorough",
          .type = PARAM_BOOLEAN,
          .description = "Wait for slow nodes, and list the layers of disks, too." },
        { 0 },
};

const Route states_routes[] = {
        { "GET", "/cluster/guests", guest_params, .permission = PERMIT_FILTERED,
          .description = "The guests of all nodes, each with one status and its problems.",
          .job = { "list", "cluster guests", list_guests } },
        { "GET", "/cluster/node-states", .permission = PERMIT_FILTERED,
          .description = "The nodes, each with one state and its problems.",
          .job = { "list", "node states", list_nodes } },
        { 0 },
};
