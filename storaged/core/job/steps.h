/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Work in steps with undo. A Procedure is a table of steps. For each step the runner does this:
 *
 *      save → fault point "before" → run → fault point "after" → ended
 *
 * and to undo them, from the last one that has begun back to the first:
 *
 *      undo → fault point "undo" → ended
 *
 * The journal is saved before a step runs. After a crash, the owner reads it, finds the step with steps_find(), and
 * runs from there. So `run` and `undo` must be idempotent, and `undo` must cope with a step that ran only in part.
 * What a journal looks like is the owner's business; it is a record (record.h).
 */
#include "core/job/job.h"

typedef struct Step {
        const char *name;  /* names the step in the saved progress and in fault injection; NULL ends the table */
        const char *title; /* optional: describes the step for people */
        /*
         * Performs the step. If it is NULL, the step is only saved as begun, and the run ends there so that other code
         * can continue it.
         */
        job_part run;
        job_part undo;  /* NULL: there is nothing to undo */
        bool is_final;  /* the point of no return: once this step has begun, no step is undone */
        unsigned flags; /* `flags` and `detail` are for the procedure's own functions */
        const void *detail;
} Step;

typedef struct StepRun StepRun;

/* All members but `steps` may be NULL. */
typedef struct Procedure {
        const Step *steps;
        /*
         * The names of the points at which tests can inject faults. `*` stands for the name of the step, as in
         * "separate.*.before".
         */
        const char *fault_before, *fault_after, *fault_undo;
        /*
         * Returns whether to skip the current step. When running, that is a step that is already done or does not apply
         * to this command. When undoing, it is a step that never began.
         */
        bool (*is_skipped)(const StepRun *run);
        /*
         * Records on disk that the step begins, so that it can be resumed after a crash. If this fails, the step has
         * failed, and `ended` is not called.
         */
        int (*save)(Job *j, StepRun *run, struct storaged_error *err);
        /*
         * Replaces the direct call of `fn`, which is the step's `run` or `undo`. It may, for example, run the step on
         * another node, or several times.
         */
        int (*call)(Job *j, StepRun *run, job_part fn, struct storaged_error *err);
        /*
         * Called with the result `r` after a step has run or was undone, even if the step has no `undo`. Returns `r`,
         * or a new error.
         */
        int (*ended)(Job *j, StepRun *run, int r, struct storaged_error *err);
} Procedure;

struct StepRun {
        const Procedure *procedure;
        void *data; /* passed to each step's `run` and `undo` */
        /*
         * The caller sets this to the step at which to begin. During the run it is the current step, and after a
         * failure the step that has failed.
         */
        const Step *step;
        bool is_undoing;
};

/* The step of that name, or NULL. */
const Step *steps_find(const Procedure *p, const char *name);
/* Tells whether the steps up to run->step (or all, if that is NULL) can be undone, because none of them is final. */
bool steps_can_undo(const StepRun *run);

/*
 * Runs the steps from run->step, or from the first step if that is NULL. Stops at a step that fails or has no `run`
 * function, and undoes nothing. After the last step, run->step is NULL.
 */
int job_steps_run(Job *j, StepRun *run, struct storaged_error *err);
/*
 * Undoes run->step and the steps before it, until an undo fails. If run->step is NULL, it begins with the last step. If
 * a step with `is_final` has begun, it fails and does nothing.
 *
 * Call job_undo() first, unless stopping the task should be able to interrupt the undoing.
 */
int job_steps_undo(Job *j, StepRun *run, struct storaged_error *err);
