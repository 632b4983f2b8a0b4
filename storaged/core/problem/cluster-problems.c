/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/problem/cluster-problems.h"

#include "core/nodes/gather.h"
#include "core/nodes/releases.h"
#include "core/problem/problem.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/*
 * Adds a node's problems. If the node is offline or too old, its last answer is dropped, because the other nodes report
 * that condition as a problem.
 */
static int add_node(json_object *rows, const Core *c, const Member *m, const Gathered *answer)
{
        const Problem silence = { "CHECK_FAILED", .member = m->name, .object = m->name, .check = "node",
                                  .summary = answer->err.text };

        if ((!m->is_online && !m->is_local) || release_check(c, m->name, NULL) < 0)
                return 0;
        for (size_t i = 0; i < json_count_rows(answer->data); i++)
                json_array_append(rows, json_object_get(json_get_row(answer->data, i)));
        if (answer->err.code)
                json_array_append(rows, problem_to_json(&silence, c->node));
        return 0;
}

static const GatherSpec specs[] = { { "/problems", json_type_array, add_node }, { 0 } };

void problems_query_all(Core *c, reply_fn fn, void *userdata)
{
        gather_query(c, specs, fn, userdata);
}

int job_problems_of_cluster(Job *j, json_object **ret, struct storaged_error *err)
{

        return job_gather(j, specs, ret, err);
}

static bool is_same_problem(json_object *a, json_object *b)
{
        if (!json_object_equal(json_get(a, "code"), json_get(b, "code")))
                return false;
        for (const char *const *key = problem_object_keys; *key; key++)
                if (!json_object_equal(json_get(a, *key), json_get(b, *key)))
                        return false;
        return true;
}

void problems_append_once(json_object *rows, json_object *problem)
{
        JSON_EACH (known, rows)
                if (!json_object_equal(json_get(known, "node"), json_get(problem, "node")) &&
                    is_same_problem(known, problem))
                        return;
        json_array_append(rows, json_object_get(problem));
}

json_object *problems_select(json_object *rows, const char *key, const char *object)
{
        json_object *selected = json_array();

        JSON_EACH (problem, rows)
                if (object && str_eq(json_get_string(problem, key), object))
                        problems_append_once(selected, problem);
        return selected;
}
