/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the steps of a Procedure in order, or undoes them in reverse order. This file keeps no state of its own; see
 * steps.h.
 */
#include "core/job/steps.h"

#include <assert.h>
#include <errno.h>

#include "base/fault.h"
#include "base/message.h"
#include "base/try.h"

const Step *steps_find(const Procedure *p, const char *name)
{
        for (const Step *step = p->steps; step->name; step++)
                if (str_eq(step->name, name))
                        return step;
        return NULL;
}

static bool is_skipped(const StepRun *run)
{
        return run->procedure->is_skipped && run->procedure->is_skipped(run);
}

static int pass_fault_point(const char *pattern, const Step *step, struct storaged_error *err)
{
        const char *star;
        char name[96];
        int r;

        if (!pattern)
                return 0;
        star = strchr(pattern, '*');
        assert(star);
        (void) snprintf(name, sizeof(name), "%.*s%s%s", (int) (star - pattern), pattern, step->name, star + 1);
        r = fault_point(name);
        return r < 0 ? error_set(err, r, "%s: %s", step->name, strerror(-r)) : 0;
}

static int perform(Job *j, StepRun *run, job_part fn, const char *before, const char *after, struct storaged_error *err)
{
        const Procedure *p = run->procedure;
        int r = 0;

        if (fn) {
                r = pass_fault_point(before, run->step, err);
                if (r >= 0)
                        r = p->call ? p->call(j, run, fn, err) : fn(j, run->data, err);
                if (r >= 0)
                        r = pass_fault_point(after, run->step, err);
        }
        return p->ended ? p->ended(j, run, r, err) : r;
}

int job_steps_run(Job *j, StepRun *run, struct storaged_error *err)
{
        const Procedure *p = run->procedure;

        run->is_undoing = false;
        for (run->step = run->step ?: p->steps; run->step->name; run->step++) {
                int r;

                if (is_skipped(run))
                        continue;
                r = TRY(p->save ? p->save(j, run, err) : 0);
                if (!run->step->run)
                        return r;
                TRY(perform(j, run, run->step->run, p->fault_before, p->fault_after, err));
        }
        run->step = NULL;
        return 0;
}

/* The number of steps up to and including run->step. */
static size_t count_begun(const StepRun *run)
{
        const Step *steps = run->procedure->steps;
        size_t n = 0;

        if (run->step)
                return (size_t) (run->step - steps) + 1;
        while (steps[n].name)
                n++;
        return n;
}

static const Step *find_final(const StepRun *run)
{
        StepRun probe = { run->procedure, run->data, .is_undoing = true };

        for (size_t i = 0, n = count_begun(run); i < n; i++) {
                probe.step = &run->procedure->steps[i];
                if (probe.step->is_final && !is_skipped(&probe))
                        return probe.step;
        }
        return NULL;
}

bool steps_can_undo(const StepRun *run)
{
        return !find_final(run);
}

int job_steps_undo(Job *j, StepRun *run, struct storaged_error *err)
{
        const Step *final = find_final(run);
        int r = 0;

        if (final)
                return error_set(err, -EBUSY, MSG(STEP_BEGUN_CANNOT_UNDONE, "step '%s' has begun and can't be undone"),
                                 final->name);
        run->is_undoing = true;
        for (size_t n = count_begun(run); n > 0; n--) {
                run->step = &run->procedure->steps[n - 1];
                if (!is_skipped(run))
                        r = TRY(perform(j, run, run->step->undo, NULL, run->procedure->fault_undo, err));
        }
        return r;
}
