/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Defines the order of a separation's steps, runs them, and records the result of each in the separation's journal. */
#include <assert.h>
#include <time.h>

#include "base/alloc.h"
#include "base/try.h"
#include "modules/separate/isolate/isolate.h"
#include "modules/separate/parts.h"

/*
 * Implements the planning step, which only records the plan's result. The plan itself was made and checked before the
 * separation's journal was created.
 */
static int note_plan(Job *j, void *separation, struct storaged_error *err)
{
        Separation *s = separation;

        (void) j, (void) err;
        return separation_found(s, MSG(NO_BLOCKERS_GUESTS, "no blockers; guests: %u, to move: %llu MiB"),
                                (unsigned) s->n_guests, (unsigned long long) s->bytes >> 20);
}

/*
 * Removes the definitions of the storages that belong to the other side of the separation, and releases the LUN
 * reservations. The reservations have no step of their own, because the stored journals of finished separations would
 * lack that step, and look unfinished.
 */
static int forget_storages(Job *j, void *s, struct storaged_error *err)
{
        TRY(sides_clean(j, s, err));
        reservations_release_unmapped(j, s);
        return 0;
}

static int clean_node(Job *j, void *separation, struct storaged_error *err)
{
        Separation *s = separation;

        TRY(job_isolate_clean_node(j, s->node, err));
        return separation_found(s, "change this node's passwords, tokens, storage keys and fence device "
                                   "password; remove the cluster's keys from /etc/ceph and libvirt");
}

/* clang-format off */
#define ISOLATION(name) \
        static int name(Job *j, void *s, struct storaged_error *err) \
        { return job_isolate_##name(j, ((Separation *) s)->node, err); }
ISOLATION(check)
ISOLATION(remove_device)
ISOLATION(restore_device)
ISOLATION(take_vote)
ISOLATION(return_vote)
ISOLATION(leave)
ISOLATION(remove_node)
ISOLATION(renew_keys)
ISOLATION(clean_cluster)
/* clang-format on */

#define ONCE(phase) .flags = SEPARATE_##phase
#define REPEATED(phase) .flags = SEPARATE_##phase | STEP_REPEATED
#define FINAL .is_final = true, .flags = SEPARATE_ISOLATE
#define FINAL_ON_NODE FINAL | STEP_ON_NODE

static const Step steps[STEP_MAX + 1] = {
        [STEP_CHECK] = { "check", "Check the plan", note_plan, ONCE(PREPARE) },
        [STEP_STORAGE] = { "storage", MSG(CREATE_NODE_OWN_STORAGE, "Create the node's own storage"), target_define,
                           target_undefine, ONCE(PREPARE) },
        [STEP_EXCLUSIVE] = { "exclusive", MSG(PROVE_NOTHING_ELSE_REACHES, "Prove that nothing else reaches it"),
                             verify_own, ONCE(PREPARE) },

        [STEP_MOVE] = { "move", MSG(MOVE_GUESTS_VOLUMES, "Move the guests' volumes"), volumes_move, volumes_return,
                        REPEATED(MOVE) },

        [STEP_UNUSED] = { "unused", MSG(CHECK_NODE_USES_NO_SHARED_VOLUME, "Check that the node uses no shared volume"),
                          volumes_check_moved, REPEATED(DETACH) },
        [STEP_NODES] = { "nodes", MSG(TAKE_NODE_OUT_OF_SHARED_STORAGES, "Take the node out of the shared storages"),
                         sides_split, sides_join, REPEATED(DETACH) },
        [STEP_RELEASE] = { "release", MSG(UNMOUNT_STOP_LOCKS_REMOVE_LUNS, "Unmount, stop locks, remove LUNs"),
                           detach_release, detach_attach, REPEATED(DETACH) },
        [STEP_CUT_OFF] = { "cut-off", MSG(MAKE_STORAGES_REFUSE_NODE, "Make the storages refuse the node"),
                           detach_cut_off, detach_let_in, REPEATED(DETACH) },

        [STEP_VERIFY] = { "verify", MSG(TRY_EVERY_STORAGE_BOTH_SIDES, "Try every storage from both sides"), verify_all,
                          REPEATED(VERIFY) },

        [STEP_REVERIFY] = { "reverify", MSG(TRY_EVERY_STORAGE_ONCE, "Try every storage once more"), verify_all,
                            REPEATED(ISOLATE) },
        [STEP_MEMBERS] = { "members", MSG(CHECK_QUORUM_MEMBERS, "Check quorum and members"), check, ONCE(ISOLATE) },
        [STEP_QDEVICE] = { "qdevice", MSG(REMOVE_QUORUM_DEVICE_IF_ONE, "Remove the quorum device, if there is one"),
                           remove_device, restore_device, ONCE(ISOLATE) },
        [STEP_VOTE] = { "vote", MSG(TAKE_NODE_VOTE, "Take the node's vote"), take_vote, return_vote, ONCE(ISOLATE) },
        [STEP_LEAVE] = { "leave", MSG(TELL_NODE_LEAVE, "Tell the node to leave"), leave_order, FINAL },

        [STEP_LOCAL] = { "local", MSG(STOP_COROSYNC_RUN_CLUSTERFS_ALONE, "Stop Corosync, and run clusterfs alone"),
                         leave, FINAL_ON_NODE },
        [STEP_NODE_TREE] = { "node-tree",
                             MSG(DROP_CLUSTER_FILES_IDENTITY_KEYS, "Drop the cluster's files, identity and keys"),
                             clean_node, FINAL_ON_NODE },
        [STEP_NODE_STORAGES] = { "node-storages", MSG(FORGET_CLUSTER_STORAGES, "Forget the cluster's storages"),
                                 sides_clean, FINAL_ON_NODE },

        [STEP_DELNODE] = { "delnode", MSG(REMOVE_NODE_COROSYNC_CONF, "Remove the node from corosync.conf"), remove_node,
                           FINAL },
        [STEP_KEYS] = { "keys", MSG(REPLACE_CLUSTER_KEYS, "Replace the cluster's keys"), renew_keys, FINAL },
        [STEP_TREE] = { "tree", MSG(DROP_NODE_FILES, "Drop the node's files"), clean_cluster, FINAL },
        [STEP_STORAGES] = { "storages", MSG(FORGET_NODE_STORAGES, "Forget the node's storages"), forget_storages,
                            FINAL },
        [STEP_OLD_VOLUMES] = { "old-volumes", MSG(DELETE_OLD_VOLUMES, "Delete the old volumes"), volumes_delete_old,
                               FINAL },
};

/* --- running one step and recording its result */

static enum separate_step get_step(const StepRun *run)
{
        return (enum separate_step)(run->step - steps);
}

static bool is_skipped(const StepRun *run)
{
        const Separation *s = run->data;

        return run->is_undoing ? s->steps[get_step(run)].state == STEP_PENDING
                               : !separation_wants_step(s, get_step(run));
}

static void set_state(const StepRun *run, enum step_state state, const char *found)
{
        Separation *s = run->data;
        StepOutcome *outcome = &s->steps[get_step(run)];

        step_outcome_deinit(outcome);
        outcome->state = state;
        outcome->time = time(NULL);
        str_assign(&outcome->found, *found ? found : NULL);
}

/* Notes a step's result. The journal is saved when the next step begins, or the command ends. */
static int note_end(Job *j, StepRun *run, int r, struct storaged_error *err)
{
        Separation *s = run->data;

        if (run->is_undoing) {
                if (r >= 0)
                        separation_forget_step(s, get_step(run));
                return r;
        }
        if (r >= 0 && s->found[0])
                separation_log(j, s, "  %s", s->found);
        set_state(run, r < 0 ? STEP_FAILED : STEP_DONE, r < 0 ? err->text : s->found);
        return r;
}

static int note_begin(Job *j, StepRun *run, struct storaged_error *err)
{
        Separation *s = run->data;
        int r;

        TRY(job_check_stop(j, err));
        assert(get_step(run) <= STEP_LEAVE || separation_is_committed(s));
        s->found[0] = '\0';
        separation_log(j, s, "%s", run->step->title);
        set_state(run, STEP_RUNNING, "");
        r = separation_save(j, s, err);
        if (separation_is_committed(s))
                job_undo(j);
        return r < 0 ? note_end(j, run, r, err) : 0;
}

static int call_step(Job *j, StepRun *run, job_part fn, struct storaged_error *err)
{
        Separation *s = run->data;

        if (run->is_undoing) {
                separation_log(j, s, "Undo: %s", run->step->title);
                TRY(separation_save(j, s, err));
        }
        return fn(j, s, err);
}

const Procedure separate_procedure = {
        .steps = steps,
        .fault_before = "separate.*.before",
        .fault_after = "separate.*.after",
        .fault_undo = "separate.*.undo",
        .is_skipped = is_skipped,
        .save = note_begin,
        .call = call_step,
        .ended = note_end,
};

/* --- running or undoing all steps of a command */

static int undo_all(Job *j, StepRun *run, struct storaged_error *err)
{
        const Separation *s = run->data;

        TRY(job_steps_undo(j, run, err));
        TRY(ask_work(j, s->node, WORK_KEEP, NULL, NULL, err));
        return journal_remove(j, s->node, err);
}

int separation_run(Job *j, Separation *s, enum separate_phase phase, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        StepRun run = { &separate_procedure, s };
        int r;

        assert(phase == SEPARATE_ISOLATE || (!separation_is_committed(s) && !s->is_alone));
        s->phase = phase;
        s->state = SEPARATION_RUNNING;
        free(TAKE(s->error));
        str_assign(&s->runner, job_get_core(j)->node);
        str_assign(&s->upid, job_get_upid(j));
        r = phase == SEPARATE_ABORT ? undo_all(j, &run, err) : job_steps_run(j, &run, err);
        if (r >= 0 && phase == SEPARATE_ABORT)
                return 0;
        job_undo(j);
        if (r >= 0) {
                s->state = separation_find_next(s) < STEP_MAX ? SEPARATION_WAITING : SEPARATION_DONE;
                return separation_save(j, s, err);
        }
        s->state = SEPARATION_FAILED;
        str_assign(&s->error, err->text);
        (void) separation_save(j, s, &why); /* if this fails, the command shows as interrupted */
        return r;
}
