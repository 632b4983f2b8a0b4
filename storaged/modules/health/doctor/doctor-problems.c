/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the doctor on this node. The result combines the node's known problems, the findings of the doctor's own checks,
 * and any open alarms that match none of those.
 */
#include "modules/health/doctor/examination.h"
#include "core/module.h"
#include "modules/health/doctor/problem-views.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/monitor.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static void add_problem(Doctor *d, const Problem *p)
{
        json_array_append(d->rows, problem_to_json(p, d->node));
}

static bool is_doctor_check(const char *name)
{
        for (const DoctorCheck *k = modules_get_doctor_checks(); k->name; k++)
                if (str_eq(k->name, name))
                        return true;
        return false;
}

static bool is_reported_by(json_object *alarm, const char *node)
{
        json_object *name;

        for (size_t i = 0; (name = json_get_row(json_get(alarm, "nodes"), i)); i++)
                if (str_eq(json_object_get_string(name), node))
                        return true;
        return false;
}

/*
 * Adds the open alarms that match none of the doctor's findings. An alarm that this node itself has raised gets only
 * the severity "info": the doctor has just found no such problem here, so the alarm is about to end.
 */
static void check_alarms(Doctor *d)
{
        static const char *const keys[] = { "since", NULL };
        AUTO_JSON *alarms = NULL;
        json_object *alarm, *row;

        job_alarms_read(d->job);
        alarms = alarms_to_json(health_module_state(d->core)->monitor);
        d->check = "alarms";
        for (size_t i = 0; (alarm = json_get_row(alarms, i)); i++) {
                const char *id = json_get_string(alarm, "id");

                if (json_find_row(d->rows, "alarm", id))
                        continue;
                problem_add(&d->problems,
                            &(Problem) { "ALARM_OPEN",
                                         is_reported_by(alarm, d->node)
                                                 ? SEVERITY_INFO
                                                 : severity_from_string(json_get_string(alarm, "severity")),
                                         .object = id,
                                         .remedy = PUBLIC_MSG(DO_SHOW_ALL_FINDINGS, "run `pvesm doctor --all`") },
                            "%s", json_get_string(alarm, "summary"));
                row = json_get_row(d->rows, json_count_rows(d->rows) - 1);
                (void) json_copy_members(row, alarm, keys);
                (void) json_copy_members(row, alarm, problem_object_keys);
        }
}

void doctor_examine(Doctor *d)
{
        AUTO(problems_deinit) Problems list = { d->core, d->job, PROBLEMS_EXAMINED };

        d->report = d->skips_shared ? "own" : "node";
        job_problems_refresh(d->job, NULL);
        if (problems_find(&list, modules_get_problem_checks(), &d->err) < 0)
                return;
        for (const DoctorCheck *k = modules_get_doctor_checks(); k->name && !d->core->is_stopping; k++) {
                d->check = k->name;
                PROBLEMS_EACH (p, &list)
                        if (str_eq(p->check, k->name))
                                add_problem(d, p);
                k->run(d);
        }
        d->check = "storage"; /* the remaining rows come from the answers of storages and plugins */
        doctor_take_answers(d);
        PROBLEMS_EACH (p, &list)
                if (!is_doctor_check(p->check) && !doctor_has_row(d, p->code, p->object))
                        add_problem(d, p);
        if (health_module_state(d->core)->monitor && !d->core->is_stopping)
                check_alarms(d);
}

void doctor_examine_own(Doctor *d)
{
        d->skips_shared = true;
        doctor_examine(d);
}

/*
 * Chooses the row that stands for an open alarm. A node that has raised the alarm knows best, and its row has the
 * severity "info" if the problem is gone.
 */
static json_object *choose_alarm_row(json_object *rows, const char *id)
{
        JSON_EACH (row, rows)
                if (str_eq(json_get_string(row, "object"), id) && !doctor_is_problem(row))
                        return row;
        return json_find_row(rows, "object", id);
}

void doctor_drop_repeated_alarms(Doctor *d)
{
        for (size_t i = json_count_rows(d->rows); i-- > 0;) {
                json_object *row = json_get_row(d->rows, i);
                const char *id = json_get_string(row, "object");

                if (str_eq(json_get_string(row, "code"), "ALARM_OPEN") &&
                    (json_find_row(d->rows, "alarm", id) || choose_alarm_row(d->rows, id) != row))
                        (void) json_object_array_del_idx(d->rows, i, 1);
        }
}
