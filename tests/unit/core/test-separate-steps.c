/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The order of a separation's commands and steps, with the real journal. The steps are played; an undo is its step with
 * a minus. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>

#include "core/separate/parts.h"
#include "core/separate/steps.h"
#include "tests/unit/core/play.h"

#define STEP Job *j, Separation *s, struct storaged_error *err
#define ISOLATION Job *j, const char *s, struct storaged_error *err
#define PLAYED(function, name)               \
        int function;                        \
        int function                         \
        {                                    \
                (void) j, (void) s;          \
                return play_step(err, name); \
        }

PLAYED(__wrap_target_define(STEP), "storage")
PLAYED(__wrap_target_undefine(STEP), "-storage")
PLAYED(__wrap_verify_own(STEP), "exclusive")
PLAYED(__wrap_volumes_move(STEP), "move")
PLAYED(__wrap_volumes_return(STEP), "-move")
PLAYED(__wrap_volumes_check_moved(STEP), "unused")
PLAYED(__wrap_sides_split(STEP), "nodes")
PLAYED(__wrap_sides_join(STEP), "-nodes")
PLAYED(__wrap_detach_release(STEP), "release")
PLAYED(__wrap_detach_attach(STEP), "-release")
PLAYED(__wrap_detach_cut_off(STEP), "cut-off")
PLAYED(__wrap_detach_let_in(STEP), "-cut-off")
PLAYED(__wrap_verify_all(STEP), "verify")
PLAYED(__wrap_leave_order(STEP), "leave")
PLAYED(__wrap_sides_clean(STEP), "storages")
PLAYED(__wrap_volumes_delete_old(STEP), "old-volumes")
PLAYED(__wrap_job_isolate_check(ISOLATION), "members")
PLAYED(__wrap_job_isolate_remove_device(ISOLATION), "qdevice")
PLAYED(__wrap_job_isolate_restore_device(ISOLATION), "-qdevice")
PLAYED(__wrap_job_isolate_take_vote(ISOLATION), "vote")
PLAYED(__wrap_job_isolate_return_vote(ISOLATION), "-vote")
PLAYED(__wrap_job_isolate_remove_node(ISOLATION), "delnode")
PLAYED(__wrap_job_isolate_renew_keys(ISOLATION), "keys")
PLAYED(__wrap_job_isolate_clean_cluster(ISOLATION), "tree")

int __wrap_plan_separation(Job *j, json_object *request, json_object **ret, struct storaged_error *err);
int __wrap_plan_separation(Job *j, json_object *request, json_object **ret, struct storaged_error *err)
{
        (void) j, (void) request, (void) err;
        *ret = plan_new();
        return 0;
}

/* The node's copy of the journal. */
int __wrap_ask_work(Job *j, const char *node, const char *work, json_object *args, json_object **ret,
                    struct storaged_error *err);
int __wrap_ask_work(Job *j, const char *node, const char *work, json_object *args, json_object **ret,
                    struct storaged_error *err)
{
        (void) j, (void) node, (void) args, (void) ret;
        return str_eq(work, "keep") ? 0 : error_set(err, -EINVAL, "not played: %s", work);
}

void __wrap_rejoin_notice(Job *j, Separation *s);
void __wrap_rejoin_notice(Job *j, Separation *s)
{
        (void) j, (void) s;
}

static enum separate_phase phase;
static const char *storage;

static void begin(Core *c)
{
        AUTO_JSON *request = play_json("{'node':'n1','properties':{},'secrets':{}}");

        (void) json_add_string(request, "storage", phase == SEPARATE_PREPARE ? storage : NULL);
        separate_begin(c, phase, request, play_on_end, NULL);
}

/* Returns the steps that it has run. */
static const char *command(enum separate_phase which)
{
        phase = which;
        strbuf_deinit(&play->calls);
        play_run(begin);
        for (size_t i = 0; i < play->calls.len; i++)
                if (play->calls.data[i] == '\n')
                        play->calls.data[i] = i + 1 < play->calls.len ? ' ' : '\0';
        return play->calls.data ?: "";
}

static void run_through(enum separate_phase last)
{
        for (enum separate_phase p = SEPARATE_PREPARE; p <= last; p++) {
                (void) command(p);
                assert_string_equal(play->text, "OK");
        }
}

static void refused(enum separate_phase which, const char *words)
{
        assert_string_equal(command(which), "");
        if (!strstr(play->text, words))
                fail_msg("'%s' is not in: %s", words, play->text);
}

static int setup(void **state)
{
        storage = "solo";
        return play_setup(state);
}

static void data_is_safe_before_the_node_leaves_and_deleted_last(void **state)
{
        (void) state;
        assert_string_equal(command(SEPARATE_PREPARE), "storage exclusive");
        assert_string_equal(command(SEPARATE_MOVE), "move");
        assert_string_equal(command(SEPARATE_DETACH), "unused nodes release cut-off");
        assert_string_equal(command(SEPARATE_VERIFY), "verify");
        assert_string_equal(command(SEPARATE_ISOLATE),
                            "verify members qdevice vote leave delnode keys tree storages old-volumes");
        assert_string_equal(play->text, "OK");
}

static void no_command_can_be_skipped(void **state)
{
        (void) state;
        refused(SEPARATE_MOVE, "is not being separated");
        run_through(SEPARATE_PREPARE);
        refused(SEPARATE_DETACH, "run pvesm separate move n1 first");
        play->fails[0] = "move";
        assert_string_equal(command(SEPARATE_MOVE), "move");
        refused(SEPARATE_ISOLATE, "step 'move' has not succeeded");
}

static void only_what_can_be_outdated_is_repeated(void **state)
{
        (void) state;
        play->fails[0] = "exclusive";
        assert_string_equal(command(SEPARATE_PREPARE), "storage exclusive");
        play->fails[0] = NULL;
        assert_string_equal(command(SEPARATE_PREPARE), "exclusive");
        run_through(SEPARATE_VERIFY);
        assert_string_equal(command(SEPARATE_PREPARE), "");
        assert_string_equal(command(SEPARATE_MOVE), "move");
        storage = "other";
        refused(SEPARATE_PREPARE, "with other options");
}

static void abort_undoes_in_reverse_also_the_step_that_failed(void **state)
{
        (void) state;
        run_through(SEPARATE_VERIFY);
        play->fails[0] = "vote";
        assert_string_equal(command(SEPARATE_ISOLATE), "verify members qdevice vote");
        assert_string_equal(command(SEPARATE_ABORT), "-vote -qdevice -cut-off -release -nodes -move -storage");
        refused(SEPARATE_MOVE, "is not being separated");
}

static void failed_abort_can_only_be_continued(void **state)
{
        (void) state;
        run_through(SEPARATE_DETACH);
        play->fails[0] = "-nodes";
        assert_string_equal(command(SEPARATE_ABORT), "-cut-off -release -nodes");
        refused(SEPARATE_DETACH, "is partly undone");
        play->fails[0] = NULL;
        assert_string_equal(command(SEPARATE_ABORT), "-nodes -move -storage");
}

static void there_is_no_way_back_once_the_node_was_told_to_leave(void **state)
{
        (void) state;
        run_through(SEPARATE_VERIFY);
        play->fails[0] = "leave";
        assert_string_equal(command(SEPARATE_ISOLATE), "verify members qdevice vote leave");
        refused(SEPARATE_ABORT, "finish with pvesm separate isolate");
        play->fails[0] = NULL;
        assert_string_equal(command(SEPARATE_ISOLATE), "leave delnode keys tree storages old-volumes");
        refused(SEPARATE_ABORT, "it has to join as a new node");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(data_is_safe_before_the_node_leaves_and_deleted_last, setup,
                                                play_teardown),
                cmocka_unit_test_setup_teardown(no_command_can_be_skipped, setup, play_teardown),
                cmocka_unit_test_setup_teardown(only_what_can_be_outdated_is_repeated, setup, play_teardown),
                cmocka_unit_test_setup_teardown(abort_undoes_in_reverse_also_the_step_that_failed, setup,
                                                play_teardown),
                cmocka_unit_test_setup_teardown(failed_abort_can_only_be_continued, setup, play_teardown),
                cmocka_unit_test_setup_teardown(there_is_no_way_back_once_the_node_was_told_to_leave, setup,
                                                play_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
