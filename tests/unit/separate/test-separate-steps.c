/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the order of a separation's commands and steps, with the real journal and fake steps. "-STEP" is an undo. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>

#include "modules/fencing/cutoff.h"
#include "modules/separate/parts.h"
#include "tests/unit/core/play.h"

#define STEP Job *j, void *s, struct storaged_error *err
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
PLAYED(__wrap_leave_order(STEP), "leave")
PLAYED(__wrap_sides_clean(STEP), "storages")
PLAYED(__wrap_volumes_delete_old(STEP), "old-volumes")
PLAYED(__wrap_job_isolate_check(ISOLATION), "members")
PLAYED(__wrap_job_isolate_remove_device(ISOLATION), "qdevice")
PLAYED(__wrap_job_isolate_restore_device(ISOLATION), "-qdevice")
PLAYED(__wrap_job_isolate_take_vote(ISOLATION), "vote")
PLAYED(__wrap_job_isolate_return_vote(ISOLATION), "-vote")
PLAYED(__wrap_job_isolate_leave(ISOLATION), "local")
PLAYED(__wrap_job_isolate_clean_node(ISOLATION), "node-tree")
PLAYED(__wrap_job_isolate_remove_node(ISOLATION), "delnode")
PLAYED(__wrap_job_isolate_renew_keys(ISOLATION), "keys")
PLAYED(__wrap_job_isolate_clean_cluster(ISOLATION), "tree")

static const char *reserved[4], *unmapped[4]; /* lists of storage ids */

/* Fakes a verification which finds that the node has lost the LUNs of the storages in `unmapped`. */
int __wrap_verify_all(STEP);
int __wrap_verify_all(STEP)
{
        Separation *separation = s;

        (void) j;
        for (const char **id = unmapped; *id; id++) {
                SeparateProof p = { strdup(*id), strdup("n1"), .result = strdup(PROOF_UNMAPPED), .is_ok = true };

                if (VEC_PUSH(&separation->proof, p) < 0)
                        abort();
        }
        return play_step(err, "verify");
}

int __wrap_cutoff_list_reserved(const Core *c, json_object *fenced, const char *node, StrList *ret);
int __wrap_cutoff_list_reserved(const Core *c, json_object *fenced, const char *node, StrList *ret)
{
        (void) c, (void) fenced, (void) node;
        for (const char **id = reserved; *id; id++)
                if (strlist_adds(ret, *id) < 0)
                        abort();
        return 0;
}

int __wrap_job_cutoff_undo(Job *j, const char *node, const char *id, struct storaged_error *err);
int __wrap_job_cutoff_undo(Job *j, const char *node, const char *id, struct storaged_error *err)
{
        (void) j;
        return play_step(err, "release:%s:%s", id, node);
}

int __wrap_plan_separation(Job *j, const SeparateRequest *request, SeparatePlan *ret, struct storaged_error *err);
int __wrap_plan_separation(Job *j, const SeparateRequest *request, SeparatePlan *ret, struct storaged_error *err)
{
        (void) j, (void) request, (void) ret, (void) err;
        return 0;
}

/* Fakes the requests to the leaving node, which keeps a copy of the journal. */
int __wrap_ask_work(Job *j, const char *node, enum separate_work work, json_object *args, json_object **ret,
                    struct storaged_error *err);
int __wrap_ask_work(Job *j, const char *node, enum separate_work work, json_object *args, json_object **ret,
                    struct storaged_error *err)
{
        (void) j, (void) node, (void) args, (void) ret;
        return work == WORK_KEEP ? 0 : error_set(err, -EINVAL, "not played: %d", work);
}

void __wrap_rejoin_notice(Job *j, Separation *s);
void __wrap_rejoin_notice(Job *j, Separation *s)
{
        (void) j, (void) s;
}

static enum separate_phase phase;
static const char *storage;

static int run_command(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *request = play_json("{'node':'n1','user':'root@pam','properties':{},'secrets':{}}");

        (void) data, (void) ret;
        (void) json_add_string(request, "storage", phase == SEPARATE_PREPARE ? storage : NULL);
        return job_separate_command(j, phase, request, err);
}

static void begin(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "separate", .id = "n1", .run = run_command }, play_on_end, NULL);
}

/* Runs a job, and returns the names of the steps that ran. */
static const char *run(void (*start)(Core *c))
{
        strbuf_deinit(&play->calls);
        play_run(start);
        for (size_t i = 0; i < play->calls.len; i++)
                if (play->calls.data[i] == '\n')
                        play->calls.data[i] = i + 1 < play->calls.len ? ' ' : '\0';
        return play->calls.data ?: "";
}

static const char *command(enum separate_phase which)
{
        phase = which;
        return run(begin);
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
        memset(reserved, 0, sizeof(reserved));
        memset(unmapped, 0, sizeof(unmapped));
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

static void isolate_releases_only_the_reservations_of_unmapped_luns(void **state)
{
        AUTO(freep) char *path = NULL, *journal = NULL;

        (void) state;
        run_through(SEPARATE_VERIFY);
        reserved[0] = unmapped[0] = "stuck";
        reserved[1] = "mapped";
        reserved[2] = unmapped[1] = "gone";
        unmapped[2] = "never-reserved";
        play->fails[0] = "release:stuck";
        assert_string_equal(command(SEPARATE_ISOLATE), "verify members qdevice vote leave delnode keys tree storages "
                                                       "release:stuck:n1 release:gone:n1 old-volumes");
        assert_string_equal(play->text, "OK");
        assert_int_equal(str_printf(&path, "%s/storaged/separate/n1.json", play->core.paths.priv), 0);
        assert_int_equal(fs_read_file(path, 1 << 20, &journal, NULL), 0);
        assert_non_null(strstr(journal, "stuck stays reserved: played; run pvesm separate release n1"));
        assert_non_null(strstr(journal, "mapped stays reserved: unmap its LUNs from node n1"));
        assert_non_null(strstr(journal, "gone: the reservation is released"));
}

static void nothing_is_released_before_the_storages_are_forgotten(void **state)
{
        (void) state;
        run_through(SEPARATE_VERIFY);
        reserved[0] = unmapped[0] = "gone";
        play->fails[0] = "storages";
        assert_string_equal(command(SEPARATE_ISOLATE), "verify members qdevice vote leave delnode keys tree storages");
        play->fails[0] = NULL;
        assert_string_equal(command(SEPARATE_ISOLATE), "storages release:gone:n1 old-volumes");
}

static int run_leave(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data, (void) ret;
        return job_separate_leave(j, err);
}

static void begin_leave(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "separate", .id = "n1", .run = run_leave }, play_on_end, NULL);
}

/*
 * Installs a stored journal for the test's only node, and runs the command `which`. Returns the steps that ran, and the
 * command's result.
 */
static const char *replay(json_object *line, enum separate_phase which)
{
        static char text[2 * STORAGED_ERROR_TEXT];
        bool is_copy = str_eq(json_get_string(line, "side"), "node");
        json_object *journal = json_get(line, "journal");
        const Paths *p = &play->core.paths;
        AUTO(freep) char *dir = NULL, *path = NULL;
        const char *steps;

        assert_int_equal(json_add_string(journal, "node", "n1"), 0);
        assert_int_equal(str_printf(&dir, is_copy ? "%s" : "%s/storaged/separate", is_copy ? p->lib : p->priv), 0);
        assert_int_equal(str_printf(&path, "%s/%s.json", dir, is_copy ? "separate" : "n1"), 0);
        assert_true(fs_mkdir_p(dir, 0700) >= 0);
        assert_int_equal(fs_write_atomic(path, json_text(journal), strlen(json_text(journal)), 0600), 0);
        phase = which;
        storage = NULL;
        steps = run(is_copy ? begin_leave : begin);
        (void) snprintf(text, sizeof(text), "%s: %s", steps, play->text);
        return text;
}

/*
 * Checks that the journals of release 0.2.0 are resumed and aborted as that release did. Each line of the test data has
 * a journal that 0.2.0 wrote at one of its steps, with its log cut to the last line. It also has what 0.2.0 does with
 * that journal for each applicable command: the steps that it runs, or its refusal.
 */
static void journals_of_0_2_0_resume_and_abort_as_they_did(void **state)
{
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT;
        AUTO(freep) char *text = NULL;

        (void) state;
        assert_int_equal(fs_read_file("tests/data/separate/journals-0.2.0.jsonl", 1 << 20, &text, NULL), 0);
        assert_int_equal(strlist_split(&lines, text, "\n"), 0);
        assert_true(lines.n > STEP_MAX);
        for (size_t i = 0; i < lines.n; i++) {
                AUTO(separation_deinit) Separation s = { 0 };
                AUTO_JSON *line = NULL, *rewritten = NULL;

                assert_int_equal(json_parse(lines.items[i], strlen(lines.items[i]), &line), 0);
                assert_int_equal(separation_from_json(json_get(line, "journal"), &s), 0);
                rewritten = separation_to_json(&s);
                assert_true(json_object_equal(rewritten, json_get(line, "journal")));
                assert_non_null(json_get_string(line, "isolate"));
                for (enum separate_phase p = SEPARATE_PREPARE; p <= SEPARATE_ABORT; p++)
                        if (json_get(line, separate_phases[p]))
                                assert_string_equal(replay(line, p), json_get_string(line, separate_phases[p]));
        }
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
                cmocka_unit_test_setup_teardown(isolate_releases_only_the_reservations_of_unmapped_luns, setup,
                                                play_teardown),
                cmocka_unit_test_setup_teardown(nothing_is_released_before_the_storages_are_forgotten, setup,
                                                play_teardown),
                cmocka_unit_test_setup_teardown(journals_of_0_2_0_resume_and_abort_as_they_did, setup, play_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
