/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/separate/steps.h"

#include <time.h>

#include "base/fault.h"
#include "core/separate/parts.h"
#include "core/isolate/isolate.h"

const char *const separate_phases[] = { "prepare", "move", "detach", "verify", "isolate", "abort" };

/* The plan has passed before the journal is created. */
static int note_plan(Job *j, Separation *s, struct storaged_error *err)
{
        (void) j, (void) err;
        return separation_found(s, "no blockers; guests: %u, to move: %llu MiB",
                                (unsigned) json_get_uint(s->journal, "guests", 0),
                                (unsigned long long) json_get_uint(s->journal, "bytes", 0) >> 20);
}

/* No step of its own: journals that are done must stay done. */
static int forget_storages(Job *j, Separation *s, struct storaged_error *err)
{
        int r = sides_clean(j, s, err);

        if (r >= 0)
                reservations_release_unmapped(j, s);
        return r;
}

/* --- the steps of core/isolate */

/* clang-format off */
#define STEP(name) \
        static int name(Job *j, Separation *s, struct storaged_error *err) { return job_isolate_##name(j, s->node, err); }
STEP(check)
STEP(remove_device)
STEP(restore_device)
STEP(take_vote)
STEP(return_vote)
STEP(leave)
STEP(clean_node)
STEP(remove_node)
STEP(renew_keys)
STEP(clean_cluster)
/* clang-format on */

static const SeparateStep isolate_before_steps[] = {
        { "members", "Check quorum and members", .run = check },
        { "qdevice", "Remove the quorum device, if there is one", .run = remove_device, .undo = restore_device },
        { "vote", "Take the node's vote", .run = take_vote, .undo = return_vote },
        { 0 },
};

static const SeparateStep isolate_node_steps[] = {
        { "local", "Stop Corosync, and run clusterfs alone", .run = leave },
        { "node-tree", "Drop the cluster's files, identity and keys", .run = clean_node },
        { 0 },
};

static const SeparateStep isolate_cluster_steps[] = {
        { "delnode", "Remove the node from corosync.conf", .run = remove_node },
        { "keys", "Replace the cluster's keys", .run = renew_keys },
        { "tree", "Drop the node's files", .run = clean_cluster },
        { 0 },
};

#define STEPS(...)                 \
        (const SeparateStep[])     \
        {                          \
                __VA_ARGS__, { 0 } \
        }

static const StepPlace groups[] = {
        { STEPS({ "check", "Check the plan", note_plan }), SEPARATE_PREPARE },
        { STEPS({ "storage", "Create the node's own storage", target_define, target_undefine }), SEPARATE_PREPARE },
        { STEPS({ "exclusive", "Prove that nothing else reaches it", verify_own }), SEPARATE_PREPARE },
        { STEPS({ "move", "Move the guests' volumes", volumes_move, volumes_return }), SEPARATE_MOVE,
          .is_repeated = true },
        { STEPS({ "unused", "Check that the node uses no shared volume", volumes_check_moved },
                { "nodes", "Take the node out of the shared storages", sides_split, sides_join },
                { "release", "Unmount, stop locks, remove LUNs", detach_release, detach_attach },
                { "cut-off", "Make the storages refuse the node", detach_cut_off, detach_let_in }),
          SEPARATE_DETACH, .is_repeated = true },
        { STEPS({ "verify", "Try every storage from both sides", verify_all }), SEPARATE_VERIFY, .is_repeated = true },
        { STEPS({ "reverify", "Try every storage once more", verify_all }), SEPARATE_ISOLATE, .is_repeated = true },
        { isolate_before_steps, SEPARATE_ISOLATE },
        { STEPS({ SEPARATE_COMMIT_STEP, "Tell the node to leave", leave_order }), SEPARATE_ISOLATE, .is_final = true },
        { isolate_node_steps, SEPARATE_ISOLATE, .is_final = true, .is_alone = true },
        { STEPS({ "node-storages", "Forget the cluster's storages", sides_clean }), SEPARATE_ISOLATE, .is_final = true,
          .is_alone = true },
        { isolate_cluster_steps, SEPARATE_ISOLATE, .is_final = true },
        { STEPS({ "storages", "Forget the node's storages", forget_storages },
                { "old-volumes", "Delete the old volumes", volumes_delete_old }),
          SEPARATE_ISOLATE, .is_final = true },
};

bool step_at(size_t index, StepPlace *ret)
{
        for (size_t i = 0; i < sizeof(groups) / sizeof(groups[0]); i++)
                for (*ret = groups[i]; ret->step->name; ret->step++)
                        if (index-- == 0)
                                return true;
        return false;
}

static bool is_done(const Separation *s, const StepPlace *p)
{
        return str_eq(separation_get_state(s, p->step->name), "done");
}

bool steps_find_next(const Separation *s, StepPlace *ret)
{
        for (size_t i = 0; step_at(i, ret); i++)
                if (ret->is_alone == s->is_alone && !is_done(s, ret))
                        return true;
        return false;
}

json_object *steps_to_json(const Separation *s)
{
        static const char *const keys[] = { "state", "found", "time", NULL };
        AUTO_JSON *rows = json_object_new_array();
        StepPlace p;

        for (size_t i = 0; step_at(i, &p); i++) {
                json_object *entry = s ? json_get(json_get(s->journal, "steps"), p.step->name) : NULL, *row;

                if (s && !entry && separation_is_committed(s) && p.is_alone != s->is_alone)
                        continue; /* only the other side knows */
                row = json_push_object(rows);
                if (json_add_string(row, "name", p.step->name) < 0 ||
                    json_add_string(row, "phase", separate_phases[p.phase]) < 0 ||
                    json_add_string(row, "title", p.step->title) < 0 ||
                    json_add_string(row, "side", p.is_alone || p.step->is_on_node ? "node" : "cluster") < 0 ||
                    json_add_bool01(row, "undoable", !p.is_final) < 0 ||
                    json_add_string(row, "state", s ? "pending" : NULL) < 0 || json_copy_members(row, entry, keys) < 0)
                        return NULL;
        }
        return TAKE(rows);
}

/* --- one step */

static int pass(const SeparateStep *step, const char *when, struct storaged_error *err)
{
        char name[96];
        int r;

        (void) snprintf(name, sizeof(name), "separate.%s.%s", step->name, when);
        r = fault_point(name);
        return r < 0 ? error_set(err, r, "%s: %s", step->name, strerror(-r)) : 0;
}

int step_work(Job *j, void *args, json_object **ret, struct storaged_error *err)
{
        AUTO(separation_deinit) Separation s = { 0 };
        separate_step_fn fn = NULL;
        StepPlace p;
        int r;

        for (size_t i = 0; !fn && step_at(i, &p); i++)
                if (row_is(args, "step", p.step->name) && p.step->is_on_node && !p.is_final)
                        fn = json_get_bool(args, "undo", false) ? p.step->undo : p.step->run;
        if (!fn)
                return error_set(err, -EINVAL, "unknown step '%s'", row_text(args, "step"));
        r = journal_load_copy(job_get_core(j), &s, err);
        if (r >= 0)
                r = fn(j, &s, err);
        if (r < 0)
                return r;
        *ret = json_object_new_object();
        return row_printf(*ret, "found", "%s", s.found) < 0 || json_add(*ret, "notes", json_object_get(s.notes)) < 0
                       ? no_memory(err)
                       : 0;
}

static int call(Job *j, Separation *s, const SeparateStep *step, bool is_undo, struct storaged_error *err)
{
        AUTO_JSON *args = NULL, *answer = NULL;
        int r;

        if (s->is_alone || !step->is_on_node)
                return (is_undo ? step->undo : step->run)(j, s, err);
        args = json_object_new_object();
        if (json_add_string(args, "step", step->name) < 0 || json_add_bool01(args, "undo", is_undo) < 0)
                return no_memory(err);
        r = ask_work(j, s->node, "step", args, &answer, err);
        if (r < 0)
                return r;
        r = json_copy_members(s->journal, answer, (const char *const[]) { "notes", NULL });
        s->notes = json_get(s->journal, "notes");
        return r < 0 ? no_memory(err) : separation_found(s, "%s", row_text(answer, "found"));
}

static int set_state(Separation *s, const SeparateStep *step, const char *state, const char *found)
{
        AUTO_JSON *entry = json_object_new_object();

        if (json_add_string(entry, "state", state) < 0 || json_add_int(entry, "time", time(NULL)) < 0 ||
            (*found && row_printf(entry, "found", "%s", found) < 0))
                return -ENOMEM;
        return json_add(json_get(s->journal, "steps"), step->name, TAKE(entry));
}

/* That it is done is saved when the next step begins, or the command ends. */
static int step_run(Job *j, Separation *s, const SeparateStep *step, struct storaged_error *err)
{
        int r = job_check_stop(j, err);

        if (r < 0)
                return r;
        s->found[0] = '\0';
        separation_log(j, s, "%s", step->title);
        r = set_state(s, step, "running", "") < 0 ? no_memory(err) : separation_save(j, s, err);
        if (separation_is_committed(s))
                job_undo(j);
        if (r >= 0)
                r = pass(step, "before", err);
        if (r >= 0)
                r = call(j, s, step, false, err);
        if (r >= 0)
                r = pass(step, "after", err);
        if (r >= 0 && s->found[0])
                separation_log(j, s, "  %s", s->found);
        return set_state(s, step, r < 0 ? "failed" : "done", r < 0 ? err->text : s->found) < 0 ? no_memory(err) : r;
}

static int step_undo(Job *j, Separation *s, const SeparateStep *step, struct storaged_error *err)
{
        int r = 0;

        if (step->undo) {
                separation_log(j, s, "Undo: %s", step->title);
                r = separation_save(j, s, err);
                if (r >= 0)
                        r = call(j, s, step, true, err);
                if (r >= 0)
                        r = pass(step, "undo", err);
        }
        if (r >= 0)
                json_object_object_del(json_get(s->journal, "steps"), step->name);
        return r;
}

/* --- a command */

static int run_phase(Job *j, Separation *s, enum separate_phase phase, struct storaged_error *err)
{
        StepPlace p;
        int r = 0;

        for (size_t i = 0; r >= 0 && step_at(i, &p); i++)
                if (p.phase == phase && p.is_alone == s->is_alone &&
                    (!is_done(s, &p) || (p.is_repeated && !separation_is_committed(s))))
                        r = step_run(j, s, p.step, err);
        return r;
}

static int undo_all(Job *j, Separation *s, struct storaged_error *err)
{
        size_t n = 0;
        StepPlace p;
        int r = 0;

        while (step_at(n, &p))
                n++;
        while (r >= 0 && n > 0 && step_at(--n, &p))
                if (separation_get_state(s, p.step->name))
                        r = step_undo(j, s, p.step, err);
        if (r >= 0)
                r = ask_work(j, s->node, "keep", NULL, NULL, err);
        return r < 0 ? r : journal_remove(j, s->node, err);
}

int steps_run(Job *j, Separation *s, enum separate_phase phase, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        json_object *journal = s->journal;
        StepPlace next;
        int r;

        json_object_object_del(journal, "error");
        if (json_add_string(journal, "phase", separate_phases[phase]) < 0 ||
            json_add_string(journal, "state", "running") < 0 ||
            json_add_string(journal, "runner", job_get_core(j)->node) < 0 ||
            json_add_string(journal, "upid", job_get_upid(j)) < 0)
                return no_memory(err);
        r = phase == SEPARATE_ABORT ? undo_all(j, s, err) : run_phase(j, s, phase, err);
        if (r >= 0 && phase == SEPARATE_ABORT)
                return 0;
        job_undo(j);
        if (json_add_string(journal, "state", r < 0 ? "failed" : steps_find_next(s, &next) ? "waiting" : "done") < 0)
                return no_memory(err);
        if (r >= 0)
                return separation_save(j, s, err);
        (void) row_printf(journal, "error", "%s", err->text);
        (void) separation_save(j, s, &why); /* else it shows as interrupted */
        return r;
}
