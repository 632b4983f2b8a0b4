/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/lun-test/verdicts.h"

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/config/traits.h"
#include "core/nodes/node-call.h"
#include "modules/lun-test/journal.h"
#include "modules/lun-test/order.h"
#include "modules/lun-test/record-kinds.h"
#include "wire/json-literal.h"

/* --- the records */

/* Appends the readable results. *ret_damaged gets the names of the other records. */
static int load_readable(Job *j, TestResults *ret, StrList *ret_damaged, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList records = { 0 };
        const int r = job_record_list(j, &lun_test_result_record_kind, &records, err);

        VEC_EACH (entry, &records)
                if (!entry->data || results_read_record(entry->data, ret) < 0)
                        strlist_append(ret_damaged, entry->name);
        return r;
}

static int refuse_damaged(Job *j, const char *name, struct storaged_error *err)
{
        return record_damaged(&job_get_core(j)->paths, &lun_test_result_record_kind, name, err);
}

int job_verdicts_load(Job *j, TestResults *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList damaged = STRLIST_INIT;

        TRY(load_readable(j, ret, &damaged, err));
        return damaged.n > 0 ? refuse_damaged(j, damaged.items[0], err) : 0;
}

int job_verdicts_check_readable(Job *j, const char *wwid, struct storaged_error *err)
{
        AUTO_JSON *record = NULL;

        return job_record_read(j, &lun_test_result_record_kind, wwid, &record, err);
}

static bool has_verdict(const TestResults *results, const char *wwid)
{
        VEC_EACH (result, results)
                if (str_eq(result->wwid, wwid) && result->verdict != VERDICT_UNTESTED)
                        return true;
        return false;
}

int job_verdicts_store(Job *j, TestResult *result, const ClusterLock *lock, json_object **ret_remaining,
                       struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList damaged = STRLIST_INIT;
        AUTO(results_deinit) TestResults results = { 0 };
        AUTO_JSON *record = NULL;

        TRY(load_readable(j, &results, &damaged, err));
        if (strlist_has(&damaged, result->wwid))
                return refuse_damaged(j, result->wwid, err);
        VEC_EACH (earlier, &results)
                if (earlier->time >= result->time)
                        result->time = earlier->time + 1;
        if (result->verdict != VERDICT_UNTESTED || !has_verdict(&results, result->wwid)) {
                record = results_make_record(&results, result);
                TRY(job_record_write(j, &lun_test_result_record_kind, result->wwid, record, lock, err));
        } else {
                job_log(j, "this test gives no verdict, so the LUN keeps its earlier result");
        }
        *ret_remaining = results_list_remaining(&results, result);
        return 0;
}

static bool acknowledge_if_weak(json_object *stored)
{
        const bool is_weak = str_eq(json_get_string(stored, "verdict"), verdict_names[VERDICT_WEAK]);

        if (is_weak)
                JSON_SET(stored, J_BOOL01("acknowledged", true));
        return is_weak;
}

int job_verdicts_acknowledge(Job *j, const char *wwid, struct storaged_error *err)
{
        AUTO(lun_test_deinit) LunTest locked = { 0 };
        AUTO_JSON *record = NULL;

        TRY(job_lun_test_lock(j, wwid, &locked, err));
        TRY(job_record_read(j, &lun_test_result_record_kind, wwid, &record, err));
        bool has_weak = acknowledge_if_weak(record);
        JSON_EACH (earlier, json_get(record, "earlier"))
                has_weak |= acknowledge_if_weak(earlier);
        if (!has_weak)
                return error_set(err, -ENOENT,
                                 MSG(NO_WEAKNESS_TO_ACKNOWLEDGE,
                                     "no test of LUN %s has the verdict 'weak': see `pvesm lun-test list`"),
                                 wwid);
        return job_record_write(j, &lun_test_result_record_kind, wwid, record, locked.lock, err);
}

/* Whether the LUN's array now has another firmware than the tested one. `view` is the LUN as `node` sees it. */
static bool is_outdated(Job *j, const TestResult *result, const char *node, json_object *view)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(observation_deinit) Observation facts = { 0 };
        AUTO_JSON *answer = NULL;

        if (json_get_uint(view, "n_active", 0) == 0 || job_order_facts(j, node, view, &answer, &ignored) < 0)
                return false;
        return observation_parse(answer, &facts, &ignored) >= 0 && array_has_other_firmware(&result->array, &facts);
}

bool job_verdicts_has_new_firmware(Job *j, const TestResult *result, json_object *lun)
{
        json_object_object_foreach (json_get(lun, "nodes"), node, view)
                if (json_get_uint(view, "n_active", 0) > 0)
                        return is_outdated(j, result, node, view);
        return false;
}

int job_verdicts_need_test(Job *j, json_object *lun, struct storaged_error *err)
{
        AUTO(results_deinit) TestResults results = { 0 };

        TRY(job_verdicts_load(j, &results, err));

        const TestResult *result = results_find_for_lun(&results, lun);
        const bool has_passed = result && (result->verdict == VERDICT_SOUND || result->verdict == VERDICT_WEAK);

        return !has_passed || job_verdicts_has_new_firmware(j, result, lun);
}

/* --- fences and new volume groups */

static int list_luns(Job *j, const char *node, json_object **ret, struct storaged_error *err)
{
        return job_node_call(j, &(NodeCall) { node, "GET", { "luns" }, .row_key = "wwid" }, ret, err);
}

static bool has_storage(json_object *lun, const char *storage)
{
        JSON_EACH (id, json_get(lun, "storages"))
                if (str_eq(json_object_get_string(id), storage))
                        return true;
        return false;
}

static bool has_failure(const TestResults *results)
{
        VEC_EACH (result, results)
                if (result->verdict >= VERDICT_CANNOT_FENCE)
                        return true;
        return false;
}

static int refuse(const TestResult *result, json_object *lun, int code, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf reasons = STRBUF_INIT;

        (void) checks_explain(&result->checks, result->verdict, &reasons);
        return error_set(err, code,
                         MSG(ARRAY_FAILED_TEST, "the array of LUN %s has failed its test (%.400s): repair the array "
                                                "and test it again; see `pvesm lun-test show %s`"),
                         json_get_string(lun, "wwid"), reasons.data, result->wwid);
}

int job_verdicts_check_fences(Job *j, const char *node, const char *storage, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(results_deinit) TestResults results = { 0 };
        AUTO_JSON *luns = NULL;

        /* An unreadable result may be about any array, and must not stop all fences. The doctor reports it. */
        (void) job_verdicts_load(j, &results, &ignored);
        if (!has_failure(&results)) /* a fence then does not depend on the inventory of LUNs */
                return 0;
        TRY(list_luns(j, node, &luns, err));
        JSON_EACH (lun, luns) {
                const TestResult *result = has_storage(lun, storage) ? results_find_for_lun(&results, lun) : NULL;

                if (result && result->verdict >= VERDICT_CANNOT_FENCE)
                        return refuse(result, lun, -EPROTONOSUPPORT, err);
        }
        return 0;
}

int job_verdicts_check_safe(Job *j, json_object *lun, struct storaged_error *err)
{
        AUTO(results_deinit) TestResults results = { 0 };
        const TestResult *result;

        TRY(job_verdicts_load(j, &results, err));
        result = results_find_for_lun(&results, lun);
        return result && result->verdict == VERDICT_UNSAFE ? refuse(result, lun, -EBUSY, err) : 0;
}

/* --- the doctor */

static bool is_shared_group(const StorageConfig *s)
{
        return s && storage_get_volume_group(s) && s->is_shared && s->nodes.n != 1;
}

static bool has_shared_group(const Core *c)
{
        for (size_t i = 0; membership_is_cluster(c->members) && i < c->config->n_storages; i++)
                if (is_shared_group(c->config->storages[i]))
                        return true;
        return false;
}

/* Whether a fence would go to this LUN. */
static bool matters_for_fences(const Core *c, json_object *lun)
{
        if (!membership_is_cluster(c->members))
                return false;
        JSON_EACH (id, json_get(lun, "storages"))
                if (is_shared_group(config_find(c->config, json_object_get_string(id) ?: "")))
                        return true;
        return false;
}

static void report_verdict(Doctor *d, const char *name, const TestResult *result)
{
        AUTO(strbuf_deinit) StrBuf reasons = STRBUF_INIT;

        (void) checks_explain(&result->checks, result->verdict, &reasons);
        if (result->verdict == VERDICT_SOUND)
                problem_add(&d->problems, &(Problem) { "ARRAY_TESTED", SEVERITY_OK, .lun = result->wwid },
                            MSG(ARRAY_PASSED_TEST, "array '%s' has passed its test"), name);
        else if (result->verdict == VERDICT_WEAK)
                problem_add(&d->problems,
                            &(Problem) { "ARRAY_FENCE_WEAK", result->is_acknowledged ? SEVERITY_INFO : SEVERITY_WARNING,
                                         .lun = result->wwid,
                                         .remedy = MSG(DO_ADD_FENCE_DEVICES,
                                                       "give each node a fence device: `pvesm fence-device add`") },
                            MSG(ARRAY_FENCES_WEAKLY, "array '%s' stops a fenced node's writes, but: %s"), name,
                            reasons.data);
        else if (result->verdict == VERDICT_CANNOT_FENCE)
                problem_add(
                        &d->problems,
                        &(Problem) {
                                "ARRAY_CANNOT_FENCE", SEVERITY_ERROR, .lun = result->wwid,
                                .remedy = MSG(
                                        DO_REPAIR_ARRAY_FENCE,
                                        "repair the array and test it again; until then, HA relies on the watchdog") },
                        MSG(ARRAY_CANNOT_FENCE_NODE, "array '%s' can't fence a node: %s"), name, reasons.data);
        else
                problem_add(&d->problems,
                            &(Problem) {
                                    "ARRAY_UNSAFE", SEVERITY_ERROR, .lun = result->wwid,
                                    .remedy = MSG(
                                            DO_REPAIR_UNSAFE_ARRAY,
                                            "move the guests to another array, or repair this one and test it again") },
                            MSG(ARRAY_CAN_DAMAGE_DATA, "array '%s' can damage data: %s"), name, reasons.data);
}

static void report_array(Doctor *d, const char *name, json_object *lun, const TestResult *result)
{
        const char *action = MSG(DO_TEST_ARRAY, "map a small, empty LUN from that array, and run `pvesm lun test`");
        const bool has_passed = result && result->verdict < VERDICT_CANNOT_FENCE;

        if (!result)
                problem_add(&d->problems,
                            &(Problem) { "ARRAY_UNTESTED", SEVERITY_INFO, .lun = json_get_string(lun, "wwid"),
                                         .remedy = action },
                            MSG(ARRAY_NOT_TESTED, "nobody has tested whether array '%s' can fence a node"), name);
        else if (has_passed && is_outdated(d->job, result, d->core->node, lun))
                problem_add(&d->problems,
                            &(Problem) { "ARRAY_UNTESTED", SEVERITY_INFO, .lun = json_get_string(lun, "wwid"),
                                         .remedy = action },
                            MSG(ARRAY_TEST_OUTDATED, "array '%s' was tested with the firmware %s, and has another now"),
                            name, result->array.firmware ?: "-");
        else
                report_verdict(d, name, result);
}

/* Returns a text that is the same for all LUNs of one array. The caller frees it. */
static char *make_array_key(const ArrayFacts *array)
{
        AUTO(freep) char *ports = strlist_join(&array->ports, " ");

        alloc_check(ports);
        return xasprintf("%s/%s/%s", array->vendor ?: "", array->model ?: "", ports);
}

/* Reports each array once: those that were tested, and those on which a node may have to be fenced. */
void check_arrays(Doctor *d)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(results_deinit) TestResults results = { 0 };
        AUTO(strlist_deinit) StrList reported = STRLIST_INIT;
        AUTO_JSON *luns = NULL;

        (void) job_verdicts_load(d->job, &results, &ignored); /* other checks report damaged records and LUNs */
        if (results.n == 0 && !has_shared_group(d->core))
                return;
        if (list_luns(d->job, d->core->node, &luns, &ignored) < 0)
                return;
        JSON_EACH (lun, luns) {
                const TestResult *result = results_find_for_lun(&results, lun);
                AUTO(array_deinit) ArrayFacts array = { 0 };
                AUTO(freep) char *key = NULL, *name = NULL;

                if (!result && !matters_for_fences(d->core, lun))
                        continue;
                array_identify(lun, &array);
                key = result ? xasprintf("%s/%s", result->wwid, verdict_names[result->verdict])
                             : make_array_key(&array);
                if (strlist_has(&reported, key) || reported.n == DOCTOR_ROWS_MAX)
                        continue;
                strlist_append(&reported, key);
                name = xasprintf("%s%s%s", array.vendor ?: "", array.vendor ? " " : "", array.model ?: "");
                report_array(d, name, lun, result);
        }
}
