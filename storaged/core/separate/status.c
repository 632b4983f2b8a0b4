/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The journal as the API shows it. */
#include "cluster/membership.h"
#include "core/job/task.h"
#include "core/separate/parts.h"
#include "core/separate/steps.h"

/* Once the node has left, its own copy counts, until it is a member of a cluster again. */
static bool load_own(const Core *c, Separation *ret)
{
        if (journal_load_copy(c, ret, NULL) >= 0 && separation_is_committed(ret) &&
            !(separation_is_done(ret) && separate_find_runner(c)))
                ret->is_alone = true;
        else
                separation_deinit(ret);
        return ret->is_alone;
}

static int load(Job *j, const char *node, Separation *ret, struct storaged_error *err)
{
        const Core *c = job_get_core(j);

        return str_eq(node, c->node) && load_own(c, ret) ? 0 : journal_load(j, node, ret, err);
}

/* A task that has just succeeded counts as running: the journal was read before its end. */
static bool is_interrupted(Job *j, const Separation *s)
{
        const char *runner = row_text(s->journal, "runner"), *upid = row_text(s->journal, "upid");
        struct storaged_error why = STORAGED_ERROR_INIT;
        const Core *c = job_get_core(j);
        AUTO_JSON *task = NULL;

        if (!row_is(s->journal, "state", "running"))
                return false;
        if (str_eq(runner, c->node))
                (void) task_store_status(c->tasks, upid, &task, &why);
        else
                (void) ask_task(j, runner, "GET", upid, "/status", &task, &why);
        return !row_is(task, "status", "running") && !row_is(task, "exitstatus", "OK");
}

static bool is_green(const Separation *s)
{
        json_object *row;

        EACH_ROW (row, json_get(s->journal, "proof"))
                if (!json_get_bool(row, "ok", false))
                        return false;
        return true;
}

static int add_reserved(Job *j, const char *node, json_object *o, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;
        int r = reservations_list(j, node, &storages, err);

        for (size_t i = 0; r >= 0 && i < storages.n; i++)
                if (json_push_unique(row_list(o, "reserved"), storages.items[i]) < 0)
                        return no_memory(err);
        return r;
}

static int describe(Job *j, const char *node, json_object *o, struct storaged_error *err)
{
        static const char *const keys[] = { "node",    "storage",  "phase", "state",  "upid",
                                            "error",   "started",  "time",  "guests", "bytes",
                                            "volumes", "storages", "proof", "log",    NULL };
        AUTO(separation_deinit) Separation s = { 0 };
        const char *next = NULL;
        StepPlace p;
        int r = load(j, node, &s, err);

        if (r < 0)
                return r;
        if (row_is(s.journal, "phase", "abort"))
                next = "abort";
        else if (steps_find_next(&s, &p))
                next = separate_phases[p.phase == SEPARATE_ISOLATE && !is_green(&s) ? SEPARATE_VERIFY : p.phase];
        if (json_copy_members(o, s.journal, keys) < 0 ||
            json_add_string(o, "state", is_interrupted(j, &s) ? "interrupted" : NULL) < 0 ||
            json_add_string(o, "next", next) < 0 || json_add_bool01(o, "can_abort", !separation_is_committed(&s)) < 0 ||
            json_add_bool01(o, "can_isolate", str_eq(next, "isolate")) < 0 ||
            json_add_new(o, "steps", steps_to_json(&s)) < 0)
                return no_memory(err);
        return separation_is_done(&s) && !s.is_alone ? add_reserved(j, node, o, err) : 0;
}

static int one_run(Job *j, void *node, json_object **ret, struct storaged_error *err)
{
        *ret = json_object_new_object();
        return node ? describe(j, node, *ret, err) : no_memory(err);
}

static int all_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO(separation_deinit) Separation own = { 0 };
        const Core *c = job_get_core(j);
        int r;

        (void) data;
        if (load_own(c, &own))
                r = strlist_adds(&nodes, c->node) < 0 ? no_memory(err) : 0;
        else
                r = journal_list(j, &nodes, err);
        *ret = json_object_new_array();
        for (size_t i = 0; r >= 0 && i < nodes.n; i++) {
                AUTO_JSON *row = json_object_new_object();

                r = describe(j, nodes.items[i], row, err);
                if (r >= 0 && json_push(*ret, TAKE(row)) < 0)
                        r = no_memory(err);
                if (r == -ENOENT) /* it was just aborted */
                        r = 0;
        }
        return r;
}

void separate_status(Core *c, const char *node, reply_fn fn, void *userdata)
{
        job_begin(c,
                  &(JobSpec) { .name = "separate",
                               .id = "status",
                               .run = node ? one_run : all_run,
                               .data = node ? strdup(node) : NULL,
                               .free_data = free },
                  fn, userdata);
}
