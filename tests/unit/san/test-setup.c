/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that the setup of a LUN can be resumed from any point, and that its undo removes only what it has created. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "modules/san/vg/setup.h"
#include "core/storage/definition.h"
#include "tests/unit/core/two-nodes.h"
#include "wire/json-literal.h"

static struct {
        bool has_group, has_storage, has_data, has_raw_data, has_tested_array;
        const char *info; /* additional JSON members for the answer to vg-info */
} world;

static char *nodes_answer(unsigned node, const char *request)
{
        bool is_refused = play->fails[0] && str_skip(request, play->fails[0] + strlen("n1 "));
        const char *old_content = world.has_data ? ",\"content\":\"filesystem\",\"signature\":\"ext4\"" : "";
        char *text = NULL;

        if (str_eq(request, "luns"))
                (void) str_printf(&text,
                                  "{\"luns\":[{\"wwid\":\"3600\",\"size\":1024,\"n_paths\":4,\"n_active\":4,\"state\":"
                                  "\"ok\",\"device\":\"/dev/n%u\"%s}]}",
                                  node, world.has_group ? ",\"content\":\"pv\",\"vg\":\"vg2\"" : old_content);
        else if (str_skip(request, "check-blank"))
                (void) str_printf(&text, "{%s}", world.has_raw_data ? "\"data-offset\":0" : "");
        else if (str_skip(request, "vg-info"))
                (void) str_printf(&text, "{\"uuid\":\"u1\",\"locking\":\"dlm\",\"pvs\":[\"a\"]%s}",
                                  world.info ? world.info : "");
        else if (str_skip(request, "vg-") && !is_refused)
                world.has_group = str_skip(request, "vg-create") != NULL;
        return text;
}

void __wrap_definition_add(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata);
void __wrap_definition_add(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata)
{
        (void) c;
        world.has_storage = !str_eq(play->fails[0], "n1 add new");
        play_reply(fn, userdata, NULL, "n1 add %s", change->id);
}

int __wrap_job_verdicts_need_test(Job *j, json_object *lun, struct storaged_error *err);
int __wrap_job_verdicts_need_test(Job *j, json_object *lun, struct storaged_error *err)
{
        (void) j, (void) lun, (void) err;
        return !world.has_tested_array;
}

static int setup(void **state)
{
        (void) memset(&world, 0, sizeof(world));
        nodes_refuse = NULL;
        return nodes_teardown(state);
}

static json_object *plan_new(void)
{
        return json_tokener_parse("{\"wwid\":\"3600\",\"vgname\":\"vg2\",\"storage\":\"new\",\"locking\":\"dlm\","
                                  "\"wipe\":\"ext4\",\"user\":\"root@pam\",\"properties\":{}}");
}

static int run_setup(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *plan = plan_new();

        JSON_SET(plan, J_STRING("wwid", data));
        return job_setup_run(j, plan, ret, err);
}

static void repeat(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "lunsetup", .id = "new", .run = run_setup }, play_on_end, NULL);
}

static void begin(Core *c)
{
        world.has_group = world.has_storage = false;
        repeat(c);
}

static void begin_on_another_lun(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "lunsetup", .id = "new", .run = run_setup, .data = (void *) "3601" },
                  play_on_end, NULL);
}

static int run_setup_with_test(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *plan = plan_new();

        (void) data;
        JSON_SET(plan, J_BOOL01("test", true));
        return job_setup_run(j, plan, ret, err);
}

static void begin_with_test(Core *c)
{
        world.has_group = world.has_storage = false;
        job_begin(c, &(JobSpec) { .name = "lunsetup", .id = "new", .run = run_setup_with_test }, play_on_end, NULL);
}

static int run_check(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *plan = plan_new();

        (void) data;
        return job_setup_check(j, plan, ret, err);
}

static void dry_run(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "lunsetup", .id = "new", .run = run_check }, play_on_end, NULL);
}

static int run_resume(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        return job_setup_resume(j, "new", "root@pam", ret, err);
}

static void resume(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "lunsetup", .id = "new", .run = run_resume }, play_on_end, NULL);
}

static int run_undo(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data, (void) ret;
        return job_setup_undo(j, "new", false, "root@pam", err);
}

static void undo(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "lunsetupundo", .id = "new", .run = run_undo }, play_on_end, NULL);
}

static int run_forget(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data, (void) ret;
        return job_setup_undo(j, "new", true, "root@pam", err);
}

static void forget(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "lunsetupundo", .id = "new", .run = run_forget }, play_on_end, NULL);
}

static int run_list(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        return job_setup_list(j, ret, err);
}

static void list(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "list", .id = "setups", .run = run_list }, play_on_end, NULL);
}

/* Runs another job on the same cluster, without faults, and returns how it ended. */
static const char *then(void (*job)(Core *c))
{
        play->fails[0] = NULL;
        play->cut = PLAY_WHOLE;
        play->upid[0] = '\0';
        play_run(job);
        return play->text;
}

static json_object *unfinished(void)
{
        (void) then(list);
        return json_object_array_get_idx(play->result, 0);
}

static const char whole[] = "n2 lock-check locking=dlm vgname=vg2\n"
                            "n1 lock-check locking=dlm vgname=vg2\n"
                            "n2 luns\nn1 luns\n"
                            "n1 check-blank device=/dev/n1\n"
                            "n1 vg-create device=/dev/n1 locking=dlm vgname=vg2 wipe-signature=ext4\n"
                            "n1 vg-info vgname=vg2\n"
                            "n2 lock-start device=/dev/n2 vgname=vg2\n"
                            "n1 add new\n";

static void steps_in_order(void **state)
{
        (void) state;
        assert_string_equal(nodes_run(begin), "OK");
        assert_string_equal(play->calls.data, whole);
        assert_null(unfinished());
        assert_contains(then(undo), "no unfinished setup");
}

static void check_all_or_nothing(Core *c)
{
        (void) c;
        assert_null(unfinished());
        assert_int_equal(world.has_group, world.has_storage);
}

static void check_resumed(Core *c)
{
        if (unfinished()) {
                assert_string_equal(then(resume), "OK");
                assert_true(world.has_storage);
        }
        check_all_or_nothing(c);
}

static void check_undone(Core *c)
{
        json_object *row = unfinished();
        bool is_unproved = row && world.has_group && json_object_array_length(json_get(row, "made")) == 0;

        (void) c;
        if (row)
                assert_contains(then(undo), is_unproved ? "left alone" : "OK");
        assert_int_equal(world.has_group, is_unproved);
}

static void faults_at_each_step(void **state)
{
        (void) state;
        assert_true(nodes_cuts(PLAY_STOPPED, begin, check_all_or_nothing) > 15);
        assert_true(nodes_cuts(PLAY_END, begin, check_resumed) > 15);
        nodes_refuse_each(whole, begin, check_resumed);
        nodes_refuse_each(whole, begin, check_undone);
}

static void failure_names_its_step(void **state)
{
        AUTO_JSON *status = NULL;

        (void) state;
        nodes_refuse = "n2 lock-start";
        (void) nodes_run(begin);
        assert_int_equal(task_store_status(play->core.tasks, play->upid, &status, NULL), 0);
        assert_contains(
                json_text(status),
                "\"done\"},{\"name\":\"locks\",\"state\":\"failed\"},{\"name\":\"storage\",\"state\":\"waiting\"}");
        assert_string_equal(json_get_string(unfinished(), "error"), "node n2: played");
        assert_contains(then(begin_on_another_lun), "has an unfinished setup");
}

static void check_repeated(Core *c)
{
        if (!world.has_storage || unfinished())
                assert_string_equal(then(repeat), "OK");
        assert_true(world.has_storage);
        check_all_or_nothing(c);
}

static void the_same_request_continues_a_failed_setup(void **state)
{
        (void) state;
        nodes_refuse_each(whole, begin, check_repeated);
        assert_true(nodes_cuts(PLAY_END, begin, check_repeated) > 15);
}

static void a_repeated_request_leaves_a_foreign_group_alone(void **state)
{
        (void) state;
        nodes_refuse = "n1 add new";
        (void) nodes_run(begin);
        world.info = ",\"uuid\":\"u2\"";
        assert_contains(then(repeat), "may not be the one");
        assert_false(world.has_storage);
        assert_non_null(unfinished());
}

static void undo_leaves_what_others_made(void **state)
{
        static const char config[] = "lvm: theirs\n\tvgname vg2\n";

        (void) state;
        nodes_refuse = "n1 add new";
        (void) nodes_run(begin);
        world.info = ",\"uuid\":\"u2\"";
        assert_contains(then(undo), "may not be the one");
        assert_contains(then(resume), "may not be the one");
        world.info = ",\"lvs\":1";
        assert_contains(then(undo), "has 1 volumes");
        world.info = ",\"pvs\":[\"a\",\"b\"]";
        assert_contains(then(undo), "was extended");
        world.info = NULL;
        assert_int_equal(fs_write_atomic(play->core.paths.config, config, strlen(config), 0644), 0);
        assert_contains(then(undo), "used by storage 'theirs'");
        assert_string_equal(then(forget), "OK");
        assert_null(unfinished());
        assert_null(strstr(play->calls.data, "lock-stop"));
        assert_true(world.has_group);
}

static void resuming_erases_nothing(void **state)
{
        (void) state;
        world.has_data = true;
        nodes_refuse = "n1 vg-create";
        assert_contains(nodes_run(begin), "played");
        assert_contains(then(resume), "finds data on it");
        assert_false(world.has_group);
}

static void a_lun_that_is_not_blank_is_refused_on_any_array(void **state)
{
        (void) state;
        world.has_raw_data = true;
        (void) nodes_run(dry_run);
        assert_false(json_get_bool(play->result, "ok", true));
        assert_contains(json_text(play->result), "data of an unknown type");
        assert_contains(nodes_run(begin), "data of an unknown type");
        for (int is_tested = 0; is_tested <= 1; is_tested++) {
                world.has_tested_array = is_tested;
                assert_contains(nodes_run(begin_with_test), "--force --wipe-signature unknown");
                assert_false(world.has_group);
                assert_null(unfinished());
        }
        world.has_data = true; /* the plan allows this signature to be erased */
        assert_string_equal(nodes_run(begin_with_test), "OK");
        world.has_data = world.has_raw_data = false;
        assert_string_equal(nodes_run(begin_with_test), "OK");
}

static void dry_run_answers_for_each_node(void **state)
{
        (void) state;
        (void) nodes_run(dry_run);
        assert_true(json_get_bool(play->result, "ok", false));
        assert_null(strstr(play->calls.data, "vg-create"));
        nodes_refuse = "n2 lock-check";
        (void) nodes_run(dry_run);
        assert_contains(json_text(play->result), "{\"node\":\"n2\",\"ok\":0");
        assert_contains(json_text(play->result), "{\"node\":\"n1\",\"ok\":1");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(steps_in_order, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(faults_at_each_step, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(failure_names_its_step, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(the_same_request_continues_a_failed_setup, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(a_repeated_request_leaves_a_foreign_group_alone, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(undo_leaves_what_others_made, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(resuming_erases_nothing, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(a_lun_that_is_not_blank_is_refused_on_any_array, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(dry_run_answers_for_each_node, setup, nodes_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
