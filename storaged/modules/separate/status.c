/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds the status of a separation for the API, from the separation's journal. */
#include "base/try.h"
#include "modules/separate/parts.h"
#include "wire/json-literal.h"

/*
 * Loads this node's own copy of the journal, and returns true if that copy applies. It applies from the time the node
 * has left until it is a member of a cluster again.
 */
static bool load_own(const Core *c, Separation *ret)
{
        const bool has_left = journal_load_copy(c, ret, NULL) >= 0 && separation_is_committed(ret);

        if (has_left && !(ret->state == SEPARATION_DONE && separate_find_runner(c)))
                ret->is_alone = true;
        else
                separation_deinit(ret);
        return ret->is_alone;
}

/*
 * Returns true if the journal says that a command is running, but its task has failed or can't be queried. A task that
 * has just succeeded counts as running, because the journal was read before the task ended.
 */
static bool is_interrupted(Job *j, const Separation *s)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(task_status_deinit) TaskStatus task = { 0 };

        return s->state == SEPARATION_RUNNING &&
               (job_task_status(j, &(NodeTask) { s->runner, s->upid }, &task, &why) < 0 || task.state == TASK_FAILED);
}

static int add_reserved(Job *j, const char *node, json_object *o, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;

        TRY(reservations_list(j, node, &storages, err));
        for (size_t i = 0; i < storages.n; i++)
                if (json_push_unique(json_ensure(o, "reserved", json_array), storages.items[i]) < 0)
                        return error_oom(err);
        return 0;
}

static int describe(Job *j, const Separation *s, json_object *o, struct storaged_error *err)
{
        static const char *const keys[] = { "node",    "storage",  "phase", "state",  "upid",
                                            "error",   "started",  "time",  "guests", "bytes",
                                            "volumes", "storages", "proof", "log",    NULL };
        AUTO_JSON *journal = separation_to_json(s);
        const char *next = separation_get_advice(s);

        if (!journal || json_copy_members(o, journal, keys) < 0)
                return error_oom(err);
        JSON_SET(o, J_IF(is_interrupted(j, s), J_STRING("state", "interrupted")), J_STRING("next", next),
                 J_BOOL01("can_abort", !separation_is_committed(s)),
                 J_BOOL01("can_isolate", str_eq(next, separate_phases[SEPARATE_ISOLATE])),
                 J_VALUE("steps", json_checked(separation_steps_to_json(s))));
        return s->state == SEPARATION_DONE && !s->is_alone ? add_reserved(j, s->node, o, err) : 0;
}

int job_separate_show(Job *j, const char *node, json_object **ret, struct storaged_error *err)
{
        AUTO(separation_deinit) Separation s = { 0 };
        const Core *c = job_get_core(j);
        int r = str_eq(node, c->node) && load_own(c, &s) ? 0 : journal_load(j, node, &s, err);

        *ret = json_empty_object();
        if (r < 0)
                return r;
        return describe(j, &s, *ret, err);
}

int job_separate_list(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO(separations_deinit) Separations all = { 0 };
        AUTO(separation_deinit) Separation own = { 0 };

        *ret = json_array();
        if (load_own(job_get_core(j), &own))
                return describe(j, &own, json_push_object(*ret), err);
        TRY(journal_list(j, &all, err));
        for (size_t i = 0; i < all.n; i++)
                TRY(describe(j, &all.items[i], json_push_object(*ret), err));
        return 0;
}
