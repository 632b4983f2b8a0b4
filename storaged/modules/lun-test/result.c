/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/lun-test/result.h"

#include "base/alloc.h"
#include "wire/json-literal.h"

const JsonField array_fields[] = {
        JSON_STRING(ArrayFacts, vendor, "vendor"),
        JSON_STRING(ArrayFacts, model, "model"),
        JSON_STRING(ArrayFacts, firmware, "firmware"),
        JSON_STRING(ArrayFacts, transport, "transport"),
        JSON_STRINGS(ArrayFacts, ports, "ports"),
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

static bool applies(const TestResult *r, const char *wwid, const ArrayFacts *array)
{
        const bool is_failure = r->verdict >= VERDICT_CANNOT_FENCE;
        size_t n_tested = 0;

        if (r->verdict == VERDICT_UNTESTED)
                return false;
        if (is_failure && str_eq(r->wwid, wwid))
                return true;
        if (!str_eq(r->array.vendor, array->vendor) || !str_eq(r->array.model, array->model))
                return false;
        if (array->ports.n == 0) /* the transport names no ports, as with SAS */
                return r->array.ports.n == 0;
        VEC_EACH (port, &array->ports)
                n_tested += strlist_has(&r->array.ports, *port);
        return is_failure ? n_tested > 0 : n_tested == array->ports.n;
}

/* Of two results from the same second, the worse one counts. */
static bool replaces(const TestResult *r, const TestResult *other)
{
        return r->time == other->time ? r->verdict > other->verdict : r->time > other->time;
}

const TestResult *results_find_for_lun(const TestResults *list, json_object *lun)
{
        AUTO(array_deinit) ArrayFacts array = { 0 };
        const TestResult *newest = NULL;

        array_identify(lun, &array);
        VEC_EACH (r, list) {
                if (!applies(r, json_get_string(lun, "wwid"), &array))
                        continue;
                if (!newest || replaces(r, newest))
                        newest = r;
        }
        return newest;
}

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
