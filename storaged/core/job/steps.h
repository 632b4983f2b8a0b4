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
        const char *name;  /* unique in its table; journals and fault points have it. NULL ends the table */
        const char *title; /* for people; may be NULL */
        job_part run;      /* NULL: the work waits here for someone else. The step is saved, and the run ends */
        job_part undo;     /* NULL: there is nothing to undo */
        bool is_final;     /* the point of no return: once this step has begun, no step is undone */
        unsigned flags;    /* these two are for the hooks of the procedure */
        const void *detail;
} Step;

typedef struct StepRun StepRun;

/* All members but `steps` may be NULL. */
typedef struct Procedure {
        const Step *steps;
        /* The names of the fault points, with `*` for the name of the step: "separate.*.before" */
        const char *fault_before, *fault_after, *fault_undo;
        /* Leaves the step out: it is done, or not for this command; in an undo, it has never begun. */
        bool (*is_skipped)(const StepRun *run);
        /* Notes in the journal that the step begins. If this fails, the step has failed, and `ended` is not called. */
        int (*save)(Job *j, StepRun *run, struct storaged_error *err);
        /* Calls `fn`, the step's `run` or `undo`, in its own way: on another node, or several times. */
        int (*call)(Job *j, StepRun *run, job_part fn, struct storaged_error *err);
        /* The step or its undo has ended with `r`, also if there was nothing to undo. Returns `r`, or a new error. */
        int (*ended)(Job *j, StepRun *run, int r, struct storaged_error *err);
} Procedure;

struct StepRun {
        const Procedure *procedure;
        void *data;       /* what the steps get */
        const Step *step; /* where to begin; then the current step; after a failure, the one that has failed */
        bool is_undoing;
};

/* The step of that name, or NULL. */
const Step *steps_find(const Procedure *p, const char *name);
/* Whether undoing from run->step (NULL: from the last step) would not meet the point of no return. */
bool steps_can_undo(const StepRun *run);

/*
 * Runs the steps from run->step (NULL: from the first), until one fails or waits. It undoes nothing. After the last
 * step, run->step is NULL.
 */
int job_steps_run(Job *j, StepRun *run, struct storaged_error *err);
/*
 * Undoes run->step (NULL: the last step) and those before it, until an undo fails. Past the point of no return it
 * fails and does nothing. Call job_undo() first, unless a stop of the task may interrupt this.
 */
int job_steps_undo(Job *j, StepRun *run, struct storaged_error *err);
