/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/lun-test/result.h"

#include "base/alloc.h"
#include "base/try.h"
#include "wire/json-literal.h"

const JsonField array_fields[] = {
        JSON_STRING(ArrayFacts, vendor, "vendor"),
        JSON_STRING(ArrayFacts, model, "model"),
        JSON_STRING(ArrayFacts, firmware, "firmware"),
        JSON_STRING(ArrayFacts, transport, "transport"),
        JSON_STRINGS(ArrayFacts, ports, "ports"),
        JSON_STRINGS(ArrayFacts, tested_paths, "tested-paths"),
        JSON_UINT(ArrayFacts, n_paths, "paths"),
        JSON_STRINGS(ArrayFacts, alua, "alua"),
        JSON_STRING(ArrayFacts, queueing, "queueing"),
        JSON_UINT(ArrayFacts, sector_size, "sector-size"),
        JSON_UINT(ArrayFacts, physical_sector_size, "physical-sector-size"),
        JSON_UINT(ArrayFacts, discard_granularity, "discard-granularity"),
        JSON_UINT(ArrayFacts, discard_max, "discard-max"),
        { 0 },
};

const JsonField result_fields[] = {
        JSON_STRING(TestResult, wwid, "wwid", JSON_REQUIRED),
        JSON_UINT(TestResult, time, "time", JSON_REQUIRED),
        JSON_STRING(TestResult, release, "release"),
        JSON_STRING(TestResult, kernel, "kernel"),
        JSON_ENUM(TestResult, verdict, "verdict", verdict_names, JSON_REQUIRED),
        JSON_BOOL(TestResult, is_acknowledged, "acknowledged"),
        JSON_STRUCT(TestResult, array, "array", array_fields, JSON_REQUIRED),
        JSON_STRINGS(TestResult, nodes, "nodes", JSON_REQUIRED),
        JSON_STRUCTS(TestResult, checks, "checks", check_fields, JSON_REQUIRED),
        { 0 },
};

/* --- arrays */

void array_deinit(ArrayFacts *a)
{
        json_struct_deinit(array_fields, a);
}

static void add_once(StrList *list, const char *text)
{
        if (text && *text && !strlist_has(list, text))
                strlist_append(list, text);
}

static void add_view(ArrayFacts *a, json_object *view)
{
        JSON_EACH (path, json_get(view, "paths"))
                add_once(&a->ports, json_get_string(path, "target"));
        a->can_discard |= json_get_bool(view, "discard", false);
        if (!a->queueing)
                a->queueing = xstrdup(json_get_string(view, "queueing"));
}

void array_identify(json_object *lun, ArrayFacts *ret)
{
        json_object *by_node = json_get(lun, "nodes");

        *ret = (ArrayFacts) { .vendor = xstrdup(json_get_string(lun, "vendor")),
                              .model = xstrdup(json_get_string(lun, "product")),
                              .transport = xstrdup(json_get_string(lun, "transport")) };
        add_view(ret, lun);
        if (json_object_is_type(by_node, json_type_object)) {
                json_object_object_foreach (by_node, node, view) {
                        (void) node;
                        add_view(ret, view);
                }
        }
        strlist_sort(&ret->ports);
}

void array_add_facts(ArrayFacts *a, const Observations *facts)
{
        AUTO(strlist_deinit) StrList firmware = STRLIST_INIT;

        VEC_EACH (o, facts)
                VEC_EACH (path, &o->paths) {
                        add_once(&firmware, path->firmware);
                        add_once(&a->alua, path->alua);
                        a->n_paths++;
                        if (path->status != PATH_OK)
                                continue;
                        a->sector_size = path->sector_size;
                        a->physical_sector_size = path->physical_sector_size;
                        a->discard_granularity = path->discard_granularity;
                        a->discard_max = path->discard_max;
                }
        strlist_sort(&firmware);
        strlist_sort(&a->alua);
        free(a->firmware);
        a->firmware = strlist_join(&firmware, ",");
        alloc_check(a->firmware);
}

/* The names of devices change at a boot, so a path is named by its ends. */
static void add_tested_path(ArrayFacts *a, const char *node, json_object *path)
{
        const char *portal = json_get_string(path, "portal");
        const char *target = json_get_string(path, "target") ?: "-";
        AUTO(freep) char *name = NULL;

        if (portal)
                name = xasprintf("%s %s %s", node, target, portal);
        else
                name = xasprintf("%s %s", node, target);
        strlist_append(&a->tested_paths, name);
}

void array_add_tested_paths(ArrayFacts *a, json_object *lun, const Observations *facts)
{
        VEC_EACH (o, facts) {
                json_object *paths = json_get(json_get(json_get(lun, "nodes"), o->node), "paths");

                VEC_EACH (path, &o->paths)
                        if (path->status == PATH_OK)
                                add_tested_path(a, o->node, json_find_row(paths, "dev", path->dev));
        }
        strlist_sort(&a->tested_paths);
}

bool array_has_other_firmware(const ArrayFacts *tested, const Observation *facts)
{
        AUTO(freep) char *known = xasprintf(",%s,", tested->firmware ?: "");

        VEC_EACH (path, &facts->paths) {
                AUTO(freep) char *found = xasprintf(",%s,", path->firmware ?: "");

                if (path->firmware && !strstr(known, found))
                        return true;
        }
        return false;
}

/* --- results */

void result_deinit(TestResult *r)
{
        json_struct_deinit(result_fields, r);
}

void results_deinit(TestResults *list)
{
        VEC_EACH (r, list)
                result_deinit(r);
        VEC_DEINIT(list);
}

/* --- which result replaces which */

static size_t count_equal(const StrList *list, const char *text)
{
        size_t n = 0;

        VEC_EACH (entry, list)
                n += str_eq(*entry, text);
        return n;
}

/* Returns an entry that `list` has less often than `needed`. Two paths have one name if only their adapters differ. */
static const char *find_missing(const StrList *needed, const StrList *list)
{
        VEC_EACH (entry, needed)
                if (count_equal(list, *entry) < count_equal(needed, *entry))
                        return *entry;
        return NULL;
}

static bool is_same_model(const ArrayFacts *a, const ArrayFacts *b)
{
        return str_eq(a->vendor, b->vendor) && str_eq(a->model, b->model);
}

char *result_find_gap(const TestResult *earlier, const TestResult *later)
{
        const Check *check = checks_find_unrepeated(&earlier->checks, &later->checks);
        const char *missing;

        if (!str_eq(earlier->wwid, later->wwid) && !is_same_model(&earlier->array, &later->array))
                return xstrdup("that array");
        missing = find_missing(&earlier->nodes, &later->nodes);
        if (missing)
                return xasprintf("node %s", missing);
        missing = find_missing(&earlier->array.ports, &later->array.ports);
        if (missing)
                return xasprintf("port %s", missing);
        missing = find_missing(&earlier->array.tested_paths, &later->array.tested_paths);
        if (missing)
                return xasprintf("the path '%s'", missing);
        if (check)
                return xasprintf("the check '%s'", check->title);
        return later->verdict == VERDICT_UNTESTED ? xstrdup("a fence") : NULL;
}

static bool replaces(const TestResult *later, const TestResult *earlier)
{
        AUTO(freep) char *gap = NULL;

        if (later->time <= earlier->time)
                return false;
        gap = result_find_gap(earlier, later);
        return !gap;
}

static bool has_findings(const TestResult *r)
{
        return r->verdict > VERDICT_SOUND;
}

static bool is_replaced(const TestResults *list, const TestResult *r)
{
        VEC_EACH (other, list)
                if (replaces(other, r))
                        return true;
        return false;
}

/* --- a LUN's record */

static int read_result(json_object *stored, TestResults *ret)
{
        TestResult result = { 0 };

        TRY(json_struct_read(result_fields, stored, &result, NULL));
        VEC_APPEND(ret, result);
        return 0;
}

int results_read_record(json_object *record, TestResults *ret)
{
        json_object *earlier = json_get(record, "earlier");

        TRY(read_result(record, ret));
        if (earlier && !json_object_is_type(earlier, json_type_array))
                return -EBADMSG;
        JSON_EACH (stored, earlier)
                TRY(read_result(stored, ret));
        return 0;
}

/* An earlier result matters if its findings stand, or if those of another LUN would return without it. */
static bool still_matters(const TestResults *list, const TestResult *earlier, const TestResult *result)
{
        if (has_findings(earlier) && !replaces(result, earlier))
                return true;
        VEC_EACH (other, list)
                if (has_findings(other) && replaces(earlier, other) && !replaces(result, other))
                        return true;
        return false;
}

json_object *results_make_record(const TestResults *list, const TestResult *result)
{
        json_object *record = result_to_json(result);
        AUTO_JSON *kept = json_array();

        VEC_EACH (r, list)
                if (str_eq(r->wwid, result->wwid) && still_matters(list, r, result))
                        json_array_append(kept, result_to_json(r));
        if (json_count_rows(kept) > 0)
                JSON_SET(record, J_VALUE("earlier", TAKE(kept)));
        return record;
}

/* --- which result applies to a LUN */

static bool applies(const TestResult *r, const char *wwid, const ArrayFacts *array)
{
        const bool is_failure = r->verdict >= VERDICT_CANNOT_FENCE;
        const bool misses_discard = array->can_discard && checks_get(&r->checks, CHECK_DISCARD) != CHECK_PASSED;
        size_t n_tested = 0;

        if (r->verdict == VERDICT_UNTESTED)
                return false;
        if (is_failure && str_eq(r->wwid, wwid))
                return true;
        if (!is_same_model(&r->array, array))
                return false;
        if (r->verdict == VERDICT_SOUND && misses_discard && !str_eq(r->wwid, wwid))
                return false;
        if (array->ports.n == 0) /* the transport names no ports, as with SAS */
                return r->array.ports.n == 0;
        VEC_EACH (port, &array->ports)
                n_tested += strlist_has(&r->array.ports, *port);
        return is_failure ? n_tested > 0 : n_tested == array->ports.n;
}

bool result_outranks(const TestResult *r, const TestResult *other)
{
        return r->verdict == other->verdict ? r->time > other->time : r->verdict > other->verdict;
}

const TestResult *results_find_for_lun(const TestResults *list, json_object *lun)
{
        AUTO(array_deinit) ArrayFacts array = { 0 };
        const TestResult *worst = NULL;

        array_identify(lun, &array);
        VEC_EACH (r, list) {
                if (!applies(r, json_get_string(lun, "wwid"), &array) || (worst && !result_outranks(r, worst)))
                        continue;
                if (!has_findings(r) || !is_replaced(list, r))
                        worst = r;
        }
        return worst;
}

json_object *results_list_remaining(const TestResults *list, const TestResult *result)
{
        json_object *rows = json_array();

        VEC_EACH (r, list) {
                const bool is_notable = r->verdict >= VERDICT_CANNOT_FENCE || r->verdict > result->verdict;
                AUTO(freep) char *gap = NULL;

                if (!has_findings(r) || !is_notable || !applies(r, result->wwid, &result->array))
                        continue;
                gap = result_find_gap(r, result);
                if (gap && !is_replaced(list, r))
                        json_array_append(rows, JSON_OBJECT(J_STRING("wwid", r->wwid),
                                                            J_STRING("verdict", verdict_names[r->verdict]),
                                                            J_STRING("not-covered", gap)));
        }
        return rows;
}

/* --- showing a result */

json_object *result_to_json(const TestResult *r)
{
        return json_checked(json_struct_new(result_fields, r));
}

/* This copies listed members, so that one which is added to the result later stays private. */
json_object *result_to_public_json(const TestResult *r)
{
        static const char *const array_keys[] = {
                "vendor",
                "model",
                "firmware",
                "transport",
                "paths",
                "alua",
                "queueing",
                "sector-size",
                "physical-sector-size",
                "discard-max",
                "discard-granularity",
                NULL,
        };
        AUTO_JSON *all = result_to_json(r);
        json_object *array = json_empty_object(), *checks = json_array();

        alloc_check(json_copy_members(array, json_get(all, "array"), array_keys) >= 0);
        JSON_EACH (check, json_get(all, "checks"))
                json_array_append(checks,
                                  JSON_OBJECT(J_COPY("id", check), J_COPY("title", check), J_COPY("result", check)));
        return JSON_OBJECT(J_COPY("time", all), J_COPY("release", all), J_COPY("kernel", all), J_COPY("verdict", all),
                           J_VALUE("array", array), J_UINT("node-count", r->nodes.n), J_VALUE("checks", checks));
}
