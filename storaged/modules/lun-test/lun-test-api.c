/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /cluster/lun-tests: tests an array on an empty LUN, and keeps the results. */
#include "api/params-decode.h"
#include "api/request.h"
#include "api/route.h"
#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/nodes/node-call.h"
#include "modules/lun-test/order.h"
#include "modules/lun-test/record-kinds.h"
#include "modules/lun-test/run.h"
#include "modules/lun-test/verdicts.h"
#include "modules/san/lun/lun-cluster.h"
#include "modules/san/lun/lun.h"
#include "wire/json-literal.h"

/* --- running a test */

static int run_begin(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        LunTestRequest rq = { .user = r->user };

        PARAMS_DECODE(&r->params, r->route->params, LunTestRequest, &rq);
        return job_lun_test_begin(j, &rq, ret, err);
}

static int run_continue(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_lun_test_continue(j, &(LunTestRequest) { request_get(r, "wwid"), .user = r->user }, ret, err);
}

static int run_abort(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_lun_test_abort(j, &(LunTestRequest) { request_get(r, "wwid"), .user = r->user }, ret, err);
}

/* --- the results */

static int run_list(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(results_deinit) TestResults results = { 0 };

        (void) r;
        TRY(job_verdicts_load(j, &results, err));
        *ret = json_array();
        VEC_EACH (result, &results)
                json_array_append(*ret, result_to_json(result));
        return 0;
}

/* Returns the worst of the LUN's own results. */
static const TestResult *find_own_result(const TestResults *results, const char *wwid)
{
        const TestResult *worst = NULL;

        VEC_EACH (result, results)
                if (str_eq(result->wwid, wwid) && (!worst || result_outranks(result, worst)))
                        worst = result;
        return worst;
}

static int refuse_no_result(const char *wwid, struct storaged_error *err)
{
        return error_set_param(err, -ENOENT, "wwid",
                               MSG(NO_LUN_TEST_RESULT, "there is no test result for LUN %s; see `pvesm lun-test list`"),
                               wwid);
}

static json_object *describe_test(const LunTest *t)
{
        const bool is_waiting = str_eq(t->step, LUN_TEST_STEP_HOLD);

        return JSON_OBJECT(J_STRING("step", t->step), J_STRING("node", t->node), J_STRING("upid", t->upid),
                           J_STRING("error", t->error),
                           J_IF(is_waiting, J_STRING("fenced", t->nodes.items[t->victim].name)));
}

static int run_show(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO(results_deinit) TestResults results = { 0 };
        AUTO(lun_test_deinit) LunTest test = { 0 };
        AUTO_JSON *matrix = NULL;
        const TestResult *deciding, *shown;
        char wwid[WWID_SIZE];
        json_object *lun;

        TRY(luns_resolve(r->core, request_get(r, "wwid"), wwid, err));
        TRY(job_verdicts_load(j, &results, err));
        TRY(job_lun_test_load(j, wwid, &test, err));
        TRY(job_luns(j, wwid, 0, &matrix, err));
        lun = luns_find_in(matrix, wwid);
        shown = find_own_result(&results, wwid);
        deciding = lun ? results_find_for_lun(&results, lun) : shown;
        if (!shown || (deciding && str_eq(deciding->wwid, wwid)))
                shown = deciding;

        if (params_get_bool(&r->params, "public", false)) {
                if (!shown)
                        return refuse_no_result(wwid, err);
                *ret = JSON_OBJECT(J_STRING("verdict", verdict_names[shown->verdict]),
                                   J_VALUE("result", result_to_public_json(shown)));
                return 0;
        }
        if (!lun && !shown && !test.wwid)
                return refuse_no_result(wwid, err);

        const bool has_new_firmware = lun && deciding && job_verdicts_has_new_firmware(j, deciding, lun);
        *ret = JSON_OBJECT(J_STRING("wwid", wwid),
                           J_STRING("verdict", verdict_names[deciding ? deciding->verdict : VERDICT_UNTESTED]),
                           J_IF(deciding, J_STRING("decided-by", deciding->wwid)),
                           J_IF(has_new_firmware, J_BOOL01("outdated", true)),
                           J_IF(shown, J_VALUE("result", result_to_json(shown))),
                           J_IF(test.wwid, J_VALUE("test", describe_test(&test))));
        return 0;
}

static int run_remove(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *record = NULL;
        char wwid[WWID_SIZE];
        int found;

        (void) ret;
        TRY(luns_resolve(r->core, request_get(r, "wwid"), wwid, err));
        TRY(membership_check_quorum(r->core->members, err));
        found = job_record_read(j, &lun_test_result_record_kind, wwid, &record, err);
        if (found < 0 && found != -EBADMSG)
                return found;
        if (found >= 0 && !record)
                return refuse_no_result(wwid, err);
        *err = (struct storaged_error) STORAGED_ERROR_INIT;
        return job_record_remove(j, &lun_test_result_record_kind, wwid, NULL, err);
}

static int run_acknowledge(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        char wwid[WWID_SIZE];

        (void) ret;
        TRY(luns_resolve(r->core, request_get(r, "wwid"), wwid, err));
        return job_verdicts_acknowledge(j, wwid, err);
}

/* --- the facts of any LUN */

static bool is_on_array(json_object *lun)
{
        return json_get(lun, "dm") || json_get(lun, "fabric") ||
               json_get(json_get_row(json_get(lun, "paths"), 0), "target");
}

static json_object *read_facts(Job *j, json_object *lun)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *answer = NULL;
        json_object *paths;

        if (json_get_uint(lun, "n_active", 0) > 0)
                (void) job_order_facts(j, job_get_core(j)->node, lun, &answer, &why);
        paths = json_get(answer, "paths");
        return JSON_OBJECT(J_COPY("wwid", lun), J_TEXT("error", why.text),
                           J_VALUE("paths", paths ? json_object_get(paths) : json_array()));
}

static int run_facts(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const char *wwid = request_get(r, "wwid");
        AUTO_JSON *inventory = NULL, *rows = json_array();
        json_object *wanted;

        TRY(job_node_call(j, &(NodeCall) { r->core->node, "GET", { "luns" }, { { "whole", "1" } } }, &inventory, err));
        wanted = wwid ? luns_find_in(inventory, wwid) : NULL;
        JSON_EACH (lun, json_get(inventory, "luns")) {
                if (wwid ? lun == wanted : is_on_array(lun))
                        json_array_append(rows, read_facts(j, lun));
                TRY(job_check_stop(j, err));
        }
        *ret = TAKE(rows);
        return 0;
}

static const ParamSpec begin_params[] = {
        OPTION(LunTestRequest, wwid, "wwid", PARAM_STRING, "WWID of an empty LUN.", .flags = PARAM_REQUIRED,
               .max_length = 255),
        OPTION(LunTestRequest, confirm, "confirm", PARAM_STRING,
               "The WWID again, to confirm that no machine outside the cluster uses the LUN.", .max_length = 255),
        OPTION(LunTestRequest, nodes, "nodes", PARAM_STRING, "The nodes that take part, with commas. Default: all.",
               .max_length = 4096, .complete = "node"),
        OPTION(LunTestRequest, is_held, "hold", PARAM_BOOLEAN,
               "Stop while one node is fenced on the LUN, so that you can pull cables or restart a controller."),
        { 0 },
};

static const ParamSpec show_params[] = {
        { .name = "public",
          .type = PARAM_BOOLEAN,
          .description = "Only what can be published: no WWIDs, addresses or names." },
        { 0 },
};

static const ParamSpec facts_params[] = {
        { .name = "wwid", .max_length = 255, .description = "Only this LUN." },
        { 0 },
};

#define MODIFY PERMIT("/", PRIV_SYS_MODIFY)
#define AUDIT PERMIT("/", PRIV_SYS_AUDIT)

const Route lun_test_routes[] = {
        { "GET", "/cluster/lun-tests", .permission = AUDIT, .description = "The results of the tests of arrays.",
          .job = { "list", "LUN tests", run_list } },
        { "POST", "/cluster/lun-tests", begin_params, .permission = MODIFY,
          .description = "Tests on an empty LUN whether its array can fence a node; returns a UPID.",
          .job = { "luntest", "{wwid}", run_begin } },
        { "GET", "/cluster/lun-tests/{wwid}", show_params, .permission = AUDIT,
          .description = "The verdict on a LUN's array, its result, and the LUN's unfinished test.",
          .job = { "show", "{wwid}", run_show } },
        { "POST", "/cluster/lun-tests/{wwid}", .permission = MODIFY,
          .description = "Continues a held test; returns a UPID.", .job = { "luntest", "{wwid}", run_continue } },
        { "POST", "/cluster/lun-tests/{wwid}/abort", .permission = MODIFY,
          .description = "Ends a test without a result, and cleans the LUN; returns a UPID.",
          .job = { "luntestabort", "{wwid}", run_abort } },
        { "POST", "/cluster/lun-tests/{wwid}/acknowledge", .permission = MODIFY,
          .description = "Ends the warning about the weaknesses that a LUN's test has found.",
          .job = { "acknowledge", "{wwid}", run_acknowledge } },
        { "DELETE", "/cluster/lun-tests/{wwid}", .permission = MODIFY,
          .description = "Removes the result of a LUN's test, so that it no longer applies to the array.",
          .job = { "remove", "{wwid}", run_remove } },
        { "GET", "/nodes/{node}/lun-facts", facts_params, .permission = PERMIT("/nodes/{node}", PRIV_SYS_AUDIT),
          .description = "Asks each path of the node's LUNs for the firmware, the limits and the reservation keys.",
          .job = { "list", "facts of LUNs", run_facts } },
        { 0 },
};
