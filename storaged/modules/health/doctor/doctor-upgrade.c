/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks whether this node may restart storaged and clusterfs now. It may only if all other nodes are back from their
 * own restart, and no work is under way that may need this node.
 */
#include "modules/health/doctor/examination.h"

#include "base/fs.h"
#include "core/volume/ticket.h"
#include "wire/json.h"

/*
 * Whether a finding of the doctor matters for a restart. A storage that is down does not, since a restart does not make
 * it worse.
 */
static bool is_relevant(json_object *row)
{
        static const char *const codes[] = { "SINGLE_NODE",       "QUORATE",
                                             "NO_QUORUM",         "NODE_OFFLINE",
                                             "NODE_UNREACHABLE",  "NODE_TOO_OLD",
                                             "CLUSTER_DIRECTORY", "CLUSTER_DIRECTORY_READ_ONLY",
                                             "STALE_TICKET" };

        for (size_t i = 0; i < sizeof(codes) / sizeof(codes[0]); i++)
                if (str_eq(json_get_string(row, "code"), codes[i]))
                        return true;
        return false;
}

static void check_nodes(Doctor *d)
{
        (void) doctor_examine_nodes(d->job, d, &d->err);
        for (size_t i = json_object_array_length(d->rows); i > 0; i--)
                if (!is_relevant(json_object_array_get_idx(d->rows, i - 1)))
                        (void) json_object_array_del_idx(d->rows, i - 1, 1);
}

static void report_tasks(Doctor *d, const NodeAnswer *a)
{
        if (!json_object_is_type(a->data, json_type_array)) {
                problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_WARNING },
                            MSG(CANNOT_LIST_TASKS, "can't list its tasks: %s"),
                            a->err.code < 0 ? a->err.text : MSG(INVALID_ANSWER, "invalid answer"));
                return;
        }
        if (json_object_array_length(a->data) == 0)
                problem_add(&d->problems, &(Problem) { "TASKS", SEVERITY_OK },
                            MSG(NO_RUNNING_TASKS, "no running tasks"));
        for (size_t i = 0; i < json_object_array_length(a->data); i++)
                problem_add(
                        &d->problems,
                        &(Problem) { "TASK_RUNNING", SEVERITY_WARNING,
                                     .object = json_get_string(json_object_array_get_idx(a->data, i), "upid"),
                                     .remedy = MSG(WAIT_STOP_TASK, "wait for it, or stop it with pvesm task stop") },
                        MSG(RESTART_MAY_INTERRUPT_TASK, "a restart may interrupt this task"));
}

static void check_tasks(Doctor *d)
{
        AUTO(answers_deinit) Answers answers = { 0 };

        d->check = "tasks";
        doctor_ask_nodes(d->job, "/tasks?source=active", &answers);
        for (size_t i = 0; i < answers.n; i++) {
                d->node = answers.items[i].node;
                report_tasks(d, &answers.items[i]);
        }
        d->node = d->core->node;
        if (answers.n == 0)
                problem_add(&d->problems,
                            &(Problem) { "CHECK_FAILED", SEVERITY_WARNING,
                                         .remedy = MSG(CHECK_COROSYNC_RUNS, "check that Corosync runs") },
                            MSG(NO_NODE_COULD_ASKED, "no node could be asked"));
}

static int list_tickets(Core *c, void *volumes, struct storaged_error *err)
{
        (void) err;
        return ticket_list(&c->paths, volumes);
}

static void check_migrations(Doctor *d)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT;
        int r = job_in_io_thread(d->job, list_tickets, &volumes, &err);

        d->check = "migrations";
        if (r < 0)
                problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_WARNING },
                            MSG(CANNOT_READ_MIGRATION_TICKETS, "can't read the migration tickets: %s"), fs_strerror(r));
        else if (volumes.n == 0)
                problem_add(&d->problems, &(Problem) { "TICKETS", SEVERITY_OK },
                            MSG(NO_MIGRATIONS_UNDER_WAY, "no migrations under way"));
        for (size_t i = 0; i < volumes.n && i < DOCTOR_ROWS_MAX; i++)
                problem_add(&d->problems,
                            &(Problem) { "MIGRATION_RUNNING", SEVERITY_WARNING, .volume = volumes.items[i],
                                         .object = volumes.items[i],
                                         .remedy = MSG(WAIT_UNTIL_COMMITTED_ABORTED,
                                                       "wait until it is committed or aborted") },
                            MSG(VOLUME_HANDED_OVER_ANOTHER_NODE, "this volume is being handed over to another node"));
}

static void check_upgrade(Doctor *d)
{
        check_nodes(d);
        check_tasks(d);
        check_migrations(d);
        check_work_before_upgrade(d);
}

int job_check_upgrade(Job *j, json_object **ret, struct storaged_error *err)
{
        return job_doctor(j, check_upgrade, ret, err);
}
