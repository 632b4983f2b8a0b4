/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which target a drain chooses for each volume, and in which order they move. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>

#include "modules/drain/parts.h"
#include "tests/unit/core/play.h"

#define VOLUME(vmid, size) "{'volid':'old:" #vmid "/vm-" #vmid "-disk-0.raw','vmid':" #vmid ",'size':" #size "}"
#define ROOM(bytes) "'possible':true,'avail':" #bytes
#define LOSES "'snapshots':{'fate':'lost'}"

static json_object *answers; /* maps each target storage to the move plan that is returned for every volume */
static json_object *listed;
static Drain drain = { .storage = "old" };

int __wrap_job_node_call(Job *j, const NodeCall *call, json_object **ret, struct storaged_error *err);
int __wrap_job_node_call(Job *j, const NodeCall *call, json_object **ret, struct storaged_error *err)
{
        (void) j;
        *ret = json_object_get(listed);
        return play_step(err, "list %s", call->node);
}

int __wrap_job_move_scan(Job *j, const char *storage, MoveScan *s, struct storaged_error *err);
int __wrap_job_move_scan(Job *j, const char *storage, MoveScan *s, struct storaged_error *err)
{
        (void) j, (void) storage, (void) s, (void) err;
        return 0;
}

int __wrap_job_move_plan(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err);
int __wrap_job_move_plan(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err)
{
        json_object *volume = json_find_row(listed, "volid", spec->volumes[0]);

        (void) j;
        *ret = play_json("[%s]", json_text(json_get(answers, spec->storage)));
        (void) json_add_string(json_get_row(*ret, 0), "storage", spec->storage);
        (void) json_add_uint(json_get_row(*ret, 0), "needed", json_get_uint(volume, "size", 0));
        return play_step(err, "try %d", (int) json_get_int(volume, "vmid", 0));
}

static int setup(void **state)
{
        AUTO_JSON *own = play_json("{'abi':1,'name':'own','operations':['free'],"
                                   "'naming':'file','sharing':'flag','contents':['images'],"
                                   "'default-contents':['images'],'formats':['raw'],'default-format':'raw'}");

        (void) play_setup(state);
        assert_int_equal(schema_add_plugin(play->core.schema, "/own.so", own, NULL), 0);
        play_storages(&play->core, "san: old\n\ttarget o\n\nsan: aa\n\ttarget a\n\nsan: bb\n\ttarget b\n\nown: near\n\n"
                                   "san: far\n\ttarget f\n\tnodes n9\n");
        drain.is_begun = false;
        return 0;
}

static int run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(drain_plan_deinit) DrainPlan made = { 0 };
        int r;

        (void) data;
        *ret = json_object_new_object();
        r = drain_plan(j, &drain, &made, err);
        if (r != 0)
                return r;
        return drain_plan_write(&made, *ret);
}

/*
 * Plans a drain, and returns a summary: VMID>TARGET for each move, VMID!CODE for each blocked volume, and VMID for each
 * old volume that an earlier move has left.
 */
static const char *plan(const char *list, const char *targets, const char *rows)
{
        static const char *const kinds[][3] = { { "moves", ">", "target" },
                                                { "blocked", "!", "code" },
                                                { "old", "", "" } };
        static char text[256];
        AUTO_JSON *record = play_json("{'storage':'old','user':'root@pam','to':[%s]}", targets);
        AUTO_JSON *played = play_json("{%s}", rows), *volumes = play_json("[%s]", list);
        int len = 0;

        listed = volumes;
        answers = played;
        assert_int_equal(drain_record_from_json(record, &drain.record), 0);
        (void) play_job(run);
        drain_record_deinit(&drain.record);
        for (size_t k = 0; k < 3; k++)
                for (size_t i = 0; i < json_count_rows(json_get(play->result, kinds[k][0])); i++) {
                        json_object *item = json_get_row(json_get(play->result, kinds[k][0]), i);

                        len += snprintf(text + len, sizeof(text) - len, " %d%s%s", (int) json_get_int(item, "vmid", 0),
                                        kinds[k][1], json_get_string(item, kinds[k][2]) ?: "");
                }
        return len > 0 ? text + 1 : play->text;
}

static void largest_goes_first_to_where_most_room_is_left(void **state)
{
        (void) state;
        assert_string_equal(plan(VOLUME(101, 10) "," VOLUME(102, 50) "," VOLUME(103, 30), "'aa','bb'",
                                 "'aa':{" ROOM(100) "},'bb':{" ROOM(70) "}"),
                            "102>aa 103>bb 101>aa");
}

static void volumes_that_fit_alone_may_not_fit_together(void **state)
{
        (void) state;
        assert_string_equal(
                plan(VOLUME(101, 60) "," VOLUME(102, 50) "," VOLUME(103, 40), "'aa'", "'aa':{" ROOM(100) "}"),
                "101>aa 103>aa 102!space");
}

static void clone_follows_its_template(void **state)
{
        (void) state;
        assert_string_equal(plan("{'volid':'old:900/base-900-disk-0.raw/101/vm-101-disk-0.qcow2','vmid':101,'size':30},"
                                 "{'volid':'old:900/base-900-disk-0.raw','vmid':900,'size':20}",
                                 "'aa','bb'", "'aa':{" ROOM(100) "},'bb':{" ROOM(99) "}"),
                            "900>aa 101>aa");
}

static void snapshots_count_more_than_nodes_and_nodes_more_than_room(void **state)
{
        (void) state;
        assert_string_equal(plan(VOLUME(101, 1), "'near','aa'", "'near':{" ROOM(900) "},'aa':{" ROOM(9) "}"), "101>aa");
        assert_string_equal(plan(VOLUME(101, 1), "'aa','near'", "'near':{" ROOM(9) "},'aa':{" ROOM(900) "," LOSES "}"),
                            "101>near");
        assert_true(json_get_bool(json_get_row(json_get(play->result, "moves"), 0), "loses_nodes", false));
}

static void snapshots_that_a_guest_refers_to_are_never_dropped(void **state)
{
        (void) state;
        assert_string_equal(
                plan(VOLUME(101, 1), "'aa'", "'aa':{" ROOM(9) ",'snapshots':{'fate':'lost','referenced':1}}"),
                "101!snapshots");
}

static void most_useful_refusal_is_reported(void **state)
{
        (void) state;
        assert_string_equal(plan(VOLUME(101, 1), "'aa','bb'", "'aa':{'code':'content'},'bb':{'code':'in-use'}"),
                            "101!in-use");
        assert_string_equal(plan(VOLUME(101, 1), "'far'", ""), "101!unusable");
}

static void old_copies_belong_to_a_drain_only_once_it_has_begun(void **state)
{
        (void) state;
        assert_string_equal(plan(VOLUME(101, 1), "'aa'", "'aa':{'code':'moved'}"), "101!moved");
        drain.is_begun = true;
        assert_string_equal(plan(VOLUME(101, 1), "'aa'", "'aa':{'code':'moved'}"), "101");
}

static void what_cant_be_read_blocks_the_drain(void **state)
{
        (void) state;
        play->fails[0] = "try 102";
        assert_string_equal(plan(VOLUME(101, 1) "," VOLUME(102, 1), "'aa'", "'aa':{" ROOM(9) "}"),
                            "101>aa 102!unreadable");
        play->fails[0] = "list";
        assert_string_equal(plan(VOLUME(101, 1), "'aa'", "'aa':{" ROOM(9) "}"), "0!unreadable");
}

static void invalid_answer_blocks_the_volume(void **state)
{
        (void) state;
        assert_string_equal(plan(VOLUME(101, 1), "'aa'", "'aa':{" ROOM(9) ",'snapshots':{'referenced':'yes'}}"),
                            "101!unreadable");
        assert_string_equal(plan(VOLUME(101, 1), "'aa'", "'aa':{}"), "101!unsupported");
}

static void answer_has_only_the_members_that_apply(void **state)
{
        (void) state;
        (void) plan(VOLUME(101, 0), "'aa'", "'aa':{" ROOM(9) ",'format':'raw','method':'copy'}");
        assert_string_equal(
                json_text(play->result),
                "{\"blocked\":[],\"moves\":[{\"node\":\"n1\",\"volid\":\"old:101/vm-101-disk-0.raw\",\"vmid\":101,"
                "\"size\":0,\"target\":\"aa\",\"format\":\"raw\",\"method\":\"copy\"}],\"old\":[]}");
}

static void record_keeps_all_members_and_adds_none(void **state)
{
        static const char *const texts[] = {
                "'state':'draining'",
                "'state':'stopped','error':'no','parallel':2,'partial':false,'drop_snapshots':true,'bwlimit':0,'"
                "emptied':1",
                "'state':'of a newer release','pause':{'until':5}",
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                AUTO_JSON *stored = play_json(
                        "{'to':['aa'],'storage':'old','user':'a@pve','version':1,'node':'n1','upid':'U',%s}", texts[i]);
                AUTO(drain_record_deinit) DrainRecord record = { 0 };
                AUTO_JSON *written = NULL;

                assert_int_equal(drain_record_from_json(stored, &record), 0);
                assert_int_equal(record.state == DRAIN_RUNNING, i == 0);
                written = drain_record_to_json(&record);
                assert_true(json_object_equal(stored, written));
        }
}

static void invalid_targets_are_refused(void **state)
{
        (void) state;
        assert_string_equal(plan("", "", ""), "no target storage was given");
        assert_string_equal(plan("", "'aa','old'", ""), "storage 'old' can't be drained to itself");
        assert_string_equal(plan("", "'none'", ""), "storage 'none' does not exist");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(largest_goes_first_to_where_most_room_is_left, setup, play_teardown),
                cmocka_unit_test_setup_teardown(volumes_that_fit_alone_may_not_fit_together, setup, play_teardown),
                cmocka_unit_test_setup_teardown(clone_follows_its_template, setup, play_teardown),
                cmocka_unit_test_setup_teardown(snapshots_count_more_than_nodes_and_nodes_more_than_room, setup,
                                                play_teardown),
                cmocka_unit_test_setup_teardown(snapshots_that_a_guest_refers_to_are_never_dropped, setup,
                                                play_teardown),
                cmocka_unit_test_setup_teardown(most_useful_refusal_is_reported, setup, play_teardown),
                cmocka_unit_test_setup_teardown(old_copies_belong_to_a_drain_only_once_it_has_begun, setup,
                                                play_teardown),
                cmocka_unit_test_setup_teardown(what_cant_be_read_blocks_the_drain, setup, play_teardown),
                cmocka_unit_test_setup_teardown(invalid_answer_blocks_the_volume, setup, play_teardown),
                cmocka_unit_test_setup_teardown(answer_has_only_the_members_that_apply, setup, play_teardown),
                cmocka_unit_test(record_keeps_all_members_and_adds_none),
                cmocka_unit_test_setup_teardown(invalid_targets_are_refused, setup, play_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
