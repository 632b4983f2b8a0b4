/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the step tables of all multi-step procedures. Each table is run with fake steps, and is made to fail or crash
 * at each write of the journal, fault point, step and undo. The real steps are tested with their modules.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/fault.h"
#include "modules/lun-test/steps.h"
#include "modules/members/bootstrap.h"
#include "modules/members/command.h"
#include "modules/members/renewal.h"
#include "modules/san/lun/lun-job.h"
#include "modules/san/vg/setup.h"
#include "modules/separate/isolate/isolate.h"
#include "modules/separate/separate.h"
#include "tests/unit/core/play.h"

#define STEPS_MAX 32

/*
 * The expected step names of each procedure. They must not change, because stored journals contain them. `!` marks the
 * point of no return.
 */
static const struct {
        const Procedure *procedure;
        const char *names; /* NULL if the procedure has no journal */
} procedures[] = {
        { &create_procedure, "adopt stop install start sync !publish certify" },
        { &isolate_way_back },
        { &isolate_way_out },
        { &join_procedure, "adopt stop backup install start sync certify !vote" },
        { &link_procedure, "drop bring-up" },
        { &lun_remove_procedure, "block flush !delete unmap prove" },
        { &lun_test_procedure, "same-blocks keys reserve fence trial hold after-hold unfence discard result" },
        { &renewal_procedure, "!ticket-key authority corosync-key node-keys" },
        { &separate_procedure,
          "check storage exclusive move unused nodes release cut-off verify reverify members "
          "qdevice vote !leave local node-tree node-storages delnode keys tree storages old-volumes" },
        { &setup_procedure, "vg locks storage" },
};

static Step steps[STEPS_MAX];
static Procedure played;
static StepRun run;
static const char *journal, *skipped;

int __wrap_fault_point(const char *name);
int __wrap_fault_point(const char *name)
{
        return played.steps ? play_step(NULL, "fault %s", name) : 0; /* inactive during the core's setup */
}

static int do_step(Job *j, void *data, struct storaged_error *err)
{
        (void) j, (void) data;
        return play_step(err, "run %s", run.step->name);
}

static int undo_step(Job *j, void *data, struct storaged_error *err)
{
        (void) j, (void) data;
        return play_step(err, "undo %s", run.step->name);
}

static int save(Job *j, StepRun *r, struct storaged_error *err)
{
        (void) j;
        if (play_step(err, "save %s", r->step->name) < 0)
                return err->code;
        journal = r->step->name;
        return 0;
}

static bool is_skipped(const StepRun *r)
{
        return str_eq(r->step->name, skipped);
}

/* Copies a procedure's table and fault points, and replaces its functions by fakes. */
static void imitate(const Procedure *real)
{
        size_t n = 0;

        for (; real->steps[n].name; n++) {
                assert_true(n + 1 < STEPS_MAX);
                steps[n] = real->steps[n];
                steps[n].run = steps[n].run ? do_step : NULL;
                steps[n].undo = steps[n].undo ? undo_step : NULL;
        }
        steps[n] = (Step) { 0 };
        played = (Procedure) { steps, real->fault_before, real->fault_after, real->fault_undo, is_skipped, save };
        skipped = NULL;
}

/*
 * Calls `walk`, which runs or undoes a procedure, starting at the step `from`. The call with the given number is made
 * to fail; with 0, no call fails.
 */
static int walk_from(int (*walk)(Job *, StepRun *, struct storaged_error *), const Step *from, unsigned fail_at)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r;

        strbuf_deinit(&play->calls);
        strbuf_adds(&play->calls, "");
        play->n_calls = 0;
        play->fail_at = fail_at;
        run = (StepRun) { &played, .step = from };
        r = walk(NULL, &run, &err);
        assert_int_equal(r, err.code);
        return r;
}

/* --- building the list of expected calls, with the step that makes each call */

typedef struct Script {
        StrList lines;
        const Step *step_of[4 * STEPS_MAX];
} Script;

static void script_deinit(Script *s)
{
        strlist_deinit(&s->lines);
}

static void script_add(Script *s, const char *verb, const char *pattern, const Step *step)
{
        AUTO(freep) char *line = NULL;
        int n;

        if (!pattern)
                return;
        n = (int) strcspn(pattern, "*");
        assert_true(str_printf(&line, "%s %.*s%s%s\n", verb, n, pattern, step->name, pattern + n + 1) >= 0);
        s->step_of[s->lines.n] = step;
        assert_int_equal(strlist_adds(&s->lines, line), 0);
}

static void script_run(Script *s, const Step *step)
{
        for (; step->name; step++) {
                script_add(s, "save", "*", step);
                if (!step->run)
                        return;
                script_add(s, "fault", played.fault_before, step);
                script_add(s, "run", "*", step);
                script_add(s, "fault", played.fault_after, step);
        }
}

/* Adds the expected calls of an undo. Returns false if `from` is past the point of no return. */
static bool script_undo(Script *s, const Step *from)
{
        for (const Step *step = steps; step <= from; step++)
                if (step->is_final)
                        return false;
        for (size_t n = (size_t) (from - steps) + 1; n-- > 0;)
                if (steps[n].undo) {
                        script_add(s, "undo", "*", &steps[n]);
                        script_add(s, "fault", played.fault_undo, &steps[n]);
                }
        return true;
}

static void assert_played(const Script *s, size_t n_lines)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;

        strbuf_adds(&text, "");
        for (size_t i = 0; i < n_lines; i++)
                strbuf_adds(&text, s->lines.items[i]);
        assert_string_equal(play->calls.data, text.data);
}

/* --- running each procedure with a failure or a crash at every call */

static void check_undo(const Step *failed)
{
        AUTO(script_deinit) Script s = { 0 };
        bool can_undo = script_undo(&s, failed);

        assert_int_equal(steps_can_undo(&(StepRun) { &played, .step = failed }), can_undo);
        assert_int_equal(walk_from(job_steps_undo, failed, 0), can_undo ? 0 : -EBUSY);
        assert_played(&s, s.lines.n);
        for (unsigned n = 1; n <= s.lines.n; n++) {
                assert_int_equal(walk_from(job_steps_undo, failed, n), -EIO);
                assert_played(&s, n);
        }
}

/*
 * Checks resuming after a crash. The journal names the interrupted step, or the previous step if saving was
 * interrupted.
 */
static void check_resume(const Step *cut, bool was_saving)
{
        AUTO(script_deinit) Script s = { 0 };
        const Step *next = steps_find(&played, journal);

        assert_ptr_equal(next, was_saving ? cut - 1 : cut);
        script_run(&s, next);
        assert_int_equal(walk_from(job_steps_run, next, 0), 0);
        assert_played(&s, s.lines.n);
}

/* Checks the steps from `first` to the end, or to the next step that waits, with a failure at each call. */
static void check_stretch(const Step *first)
{
        AUTO(script_deinit) Script s = { 0 };

        script_run(&s, first);
        assert_int_equal(walk_from(job_steps_run, first, 0), 0);
        assert_played(&s, s.lines.n);
        assert_true(!run.step || !run.step->run);
        for (unsigned n = 1; n <= s.lines.n; n++) {
                const Step *failed = s.step_of[n - 1];

                assert_int_equal(walk_from(job_steps_run, first, n), -EIO);
                assert_played(&s, n);
                assert_ptr_equal(run.step, failed);
                if (n > 1)
                        check_resume(failed, str_skip(s.lines.items[n - 1], "save"));
                check_undo(failed);
        }
}

static void every_table_survives_a_failure_and_a_crash_at_each_call(void **state)
{
        (void) state;
        for (size_t i = 0; i < sizeof(procedures) / sizeof(procedures[0]); i++) {
                imitate(procedures[i].procedure);
                for (const Step *step = steps; step->name; step++)
                        if (step == steps || !step[-1].run)
                                check_stretch(step);
        }
}

static void names_are_unique_and_stay(void **state)
{
        (void) state;
        for (size_t i = 0; i < sizeof(procedures) / sizeof(procedures[0]); i++) {
                AUTO(strbuf_deinit) StrBuf names = STRBUF_INIT;
                const Procedure *p = procedures[i].procedure;
                bool is_past = false;

                for (const Step *step = p->steps; step->name; step++) {
                        assert_ptr_equal(steps_find(p, step->name), step);
                        strbuf_addf(&names, "%s%s%s", names.len ? " " : "", step->is_final && !is_past ? "!" : "",
                                    step->name);
                        is_past |= step->is_final;
                }
                if (procedures[i].names)
                        assert_string_equal(names.data, procedures[i].names);
                assert_null(steps_find(p, "unknown"));
        }
}

/* --- testing the order in which a procedure's hooks are called */

static int call(Job *j, StepRun *r, job_part fn, struct storaged_error *err)
{
        (void) play_step(err, "call %s", r->is_undoing ? "back" : "on");
        return fn(j, r->data, err);
}

static int ended(Job *j, StepRun *r, int code, struct storaged_error *err)
{
        (void) j;
        (void) play_step(err, "ended %s %s", r->step->name, code < 0 ? "badly" : "well");
        return code;
}

static void hooks_are_called_in_order_and_not_for_skipped_steps(void **state)
{
        static const Step table[] = {
                { "a", .run = do_step, .undo = undo_step },
                { "b", .run = do_step, .undo = undo_step, .is_final = true },
                { "c", .run = do_step },
                { 0 },
        };

        (void) state;
        played = (Procedure) { table, "x.*.before", "x.*.after", "x.*.undo", is_skipped, save, call, ended };
        skipped = "b";
        play->fails[0] = "run c";
        assert_int_equal(walk_from(job_steps_run, NULL, 0), -EIO);
        assert_string_equal(play->calls.data,
                            "save a\nfault x.a.before\ncall on\nrun a\nfault x.a.after\nended a well\n"
                            "save c\nfault x.c.before\ncall on\nrun c\nended c badly\n");
        assert_int_equal(walk_from(job_steps_undo, NULL, 0), 0);
        assert_string_equal(play->calls.data, "ended c well\ncall back\nundo a\nfault x.a.undo\nended a well\n");
        assert_int_equal(walk_from(job_steps_run, NULL, 1), -EIO);
        assert_string_equal(play->calls.data, "save a\n");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(every_table_survives_a_failure_and_a_crash_at_each_call),
                cmocka_unit_test(names_are_unique_and_stay),
                cmocka_unit_test(hooks_are_called_in_order_and_not_for_skipped_steps),
        };

        return cmocka_run_group_tests(tests, play_setup, play_teardown);
}
