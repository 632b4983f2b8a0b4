/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/job-state.h"

#include "base/str.h"
#include "core/problem/cluster-problems.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static bool has_same(json_object *a, json_object *b, const char *key)
{
        return json_get(a, key) && json_object_equal(json_get(a, key), json_get(b, key));
}

/* Whether the problem keeps a node from writing backups to the storage that `row` names. */
static bool blocks_storage(json_object *problem, json_object *row)
{
        const char *code = json_get_string(problem, "code");

        return has_same(problem, row, "storage") &&
               (str_eq(code, "UNRESPONSIVE") || str_eq(code, "INACTIVE") || str_eq(code, "BROKEN"));
}

static bool is_overdue(json_object *problem)
{
        return str_eq(json_get_string(problem, "code"), "BACKUP_OVERDUE");
}

static const char *judge_job(json_object *job, json_object *problems)
{
        if (json_get(job, "error"))
                return "invalid";
        if (!json_get_bool(job, "enabled", true))
                return "disabled";
        JSON_EACH (problem, problems)
                if (is_overdue(problem) || blocks_storage(problem, job))
                        return "failing";
        return json_count_rows(problems) > 0 ? "warning" : "ok";
}

void backup_job_add_state(json_object *job, json_object *problems)
{
        json_object *own = json_array();

        JSON_EACH (problem, problems) {
                const bool is_on_its_node = !json_get(job, "node") || has_same(problem, job, "node");

                if (is_on_its_node && blocks_storage(problem, job))
                        problems_append_once(own, problem);
        }
        JSON_EACH (problem, problems)
                if (str_eq(json_get_string(problem, "job"), json_get_string(job, "id")))
                        problems_append_once(own, problem);
        JSON_SET(job, J_STRING("state", judge_job(job, own)), J_VALUE("problems", own));
}

void scheduled_backup_add_state(json_object *scheduled, json_object *problems, const char *here)
{
        /* This node knows its own attempts better than its last problems do. */
        const bool is_elsewhere = !str_eq(json_get_string(scheduled, "node"), here);

        JSON_EACH (problem, problems) {
                const bool is_about_it = has_same(problem, scheduled, "job") && has_same(problem, scheduled, "guest");
                const bool is_failure = is_elsewhere && is_about_it && is_overdue(problem);

                /* Only the guest's node makes its backups. */
                if (!has_same(problem, scheduled, "node") || (!is_failure && !blocks_storage(problem, scheduled)))
                        continue;
                if (!str_eq(json_get_string(scheduled, "state"), "overdue"))
                        JSON_SET(scheduled, J_STRING("state", is_failure ? "overdue" : "blocked"));
                if (!json_get(scheduled, "reason"))
                        JSON_SET(scheduled, J_STRING("reason", json_get_string(problem, "summary")));
        }
}
