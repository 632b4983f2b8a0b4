/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The decisions of a separation, and the JSON of its journal. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "modules/separate/state.h"

#define HEAD "{'version':1,'node':'n3','storage':'solo'"
#define VOLUME(name, action, size) "{'volid':'sh:" name "','action':'" action "','size':" #size

/* Parses JSON that has ' in place of ". */
static json_object *parse(const char *text)
{
        AUTO(freep) char *copy = strdup(text);
        json_object *o = NULL;

        for (char *quote = copy; (quote = strchr(quote, '\''));)
                *quote = '"';
        assert_int_equal(json_parse(copy, strlen(copy), &o), 0);
        return o;
}

static int load(const char *text, Separation *ret)
{
        AUTO_JSON *journal = parse(text);

        separation_deinit(ret);
        return separation_from_json(journal, ret);
}

static void finish_before(Separation *s, enum separate_step end)
{
        for (enum separate_step step = 0; step < end; step++)
                s->steps[step].state = STEP_DONE;
}

static void rewrite_keeps_every_member_also_of_a_later_release(void **state)
{
        static const char text[] =
                HEAD ",'type':'lvm','wwid':'3600a','properties':{'vgname':'own'},'bwlimit':0,'bytes':0,'guests':0,"
                     "'has_secrets':1,'started':0,'phase':'abort','state':'failed','error':'why','has_rejoined':1,"
                     "'steps':{'leave':{'state':'done','new':1},'later':{'state':'odd'}},'new':[2],"
                     "'notes':{'exclusive':1,'new':3},'log':[{'time':1,'text':'t','new':4}],"
                     "'volumes':[{'volid':'a:b','size':0,'action':'move','snapshots':0,'live':0,'base':'a:c',"
                     "'shared_with':[120],'target':'solo:b','returned':'a:d','kept':0,'new':5}],"
                     "'storages':[{'storage':'e','vg':'e','nodes':'n1','listed':0,'wwids':[]},{'storage':'ibm',"
                     "'type':'lvm','nodes':'','listed':1,'wwids':['3600b'],'released':'x','cut_off':'y','new':6}],"
                     "'proof':[{'storage':'ibm','side':'node','node':'n3','owner':0,'tried':'t','result':'r',"
                     "'ok':0,'remedy':'m','new':7}]}";
        AUTO_JSON *rewritten = NULL, *journal = parse(text);
        AUTO(separation_deinit) Separation s = { 0 };

        (void) state;
        assert_int_equal(separation_from_json(journal, &s), 0);
        assert_true(s.has_bwlimit && s.has_rejoined && s.notes.is_exclusive && separation_is_committed(&s));
        assert_string_equal(s.storages.items[1].wwids.items[0], "3600b");
        rewritten = separation_to_json(&s);
        assert_true(json_object_equal(rewritten, journal));
}

static void journal_that_is_not_understood_is_refused(void **state)
{
        static const char *const texts[] = {
                "[]",
                "{'version':2,'node':'n3','storage':'solo'}",
                "{'version':1,'node':'n3'}",
                HEAD ",'steps':7}",
                HEAD ",'properties':[]}",
                HEAD ",'phase':'other'}",
                HEAD ",'steps':{'leave':{'state':'other'}}}",
                HEAD ",'volumes':[{'volid':'sh:a','action':'other'}]}",
                HEAD ",'volumes':[{'volid':'sh:a','action':'move','target':7}]}",
        };
        Separation s = { 0 };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(texts); i++)
                assert_int_equal(load(texts[i], &s), -EBADMSG);
}

static void exactly_the_steps_from_the_commit_on_are_final(void **state)
{
        (void) state;
        for (enum separate_step step = 0; step < STEP_MAX; step++) {
                assert_int_equal(separate_step_get(step)->is_final, step >= STEP_LEAVE);
                assert_true(step == 0 || separate_step_get_phase(step - 1) <= separate_step_get_phase(step));
        }
}

static void advice_is_the_command_of_the_first_open_step(void **state)
{
        AUTO(separation_deinit) Separation s = { 0 };

        (void) state;
        assert_int_equal(load(HEAD ",'proof':[{'storage':'sh','node':'n3','ok':1}]}", &s), 0);
        assert_string_equal(separation_get_advice(&s), "prepare");
        separation_repeat_step(&s, STEP_MOVE);
        assert_int_equal(s.steps[STEP_MOVE].state, STEP_PENDING); /* there is nothing to undo */
        finish_before(&s, STEP_REVERIFY);
        assert_string_equal(separation_get_advice(&s), "isolate");
        s.proof.items[0].is_ok = false;
        assert_string_equal(separation_get_advice(&s), "verify");
        separation_repeat_step(&s, STEP_MOVE);
        assert_string_equal(separation_get_advice(&s), "move");
        finish_before(&s, STEP_DELNODE);
        s.is_alone = true;
        assert_null(separation_get_advice(&s));
        s.phase = SEPARATE_ABORT;
        assert_string_equal(separation_get_advice(&s), "abort");
}

static void node_may_leave_by_hand_only_from_the_last_step_before_the_commit(void **state)
{
        AUTO(separation_deinit) Separation s = { .phase = SEPARATE_ISOLATE };

        (void) state;
        finish_before(&s, STEP_VOTE);
        assert_false(separation_is_about_to_commit(&s));
        s.steps[STEP_VOTE].state = STEP_FAILED;
        assert_false(separation_is_about_to_commit(&s));
        s.steps[STEP_VOTE].state = STEP_RUNNING;
        assert_true(separation_is_about_to_commit(&s));
        s.steps[STEP_REVERIFY].state = STEP_RUNNING;
        assert_false(separation_is_about_to_commit(&s));
        finish_before(&s, STEP_MAX);
        separation_withdraw_commit(&s);
        assert_int_equal(separation_find_next(&s), STEP_LEAVE);
        assert_true(separation_is_about_to_commit(&s) && s.steps[STEP_OLD_VOLUMES].state == STEP_PENDING);
        s.phase = SEPARATE_ABORT;
        assert_false(separation_is_about_to_commit(&s));
}

static void new_plan_replaces_only_volumes_that_have_not_moved(void **state)
{
        AUTO(separation_deinit) Separation s = { 0 }, planned = { 0 };

        (void) state;
        /* clang-format off */
        assert_int_equal(load(HEAD ",'volumes':[" VOLUME("removed", "move", 1) "},"
                                                  VOLUME("moved", "move", 2) ",'target':'solo:moved'},"
                                                  VOLUME("iso", "copy", 4) ",'target':'solo:iso'}]}", &s), 0);
        assert_int_equal(load(HEAD ",'volumes':[" VOLUME("iso", "copy", 4) "},"
                                                  VOLUME("backup", "stay", 8) "},"
                                                  VOLUME("new", "move", 16) "}]}", &planned), 0);
        /* clang-format on */
        assert_int_equal(separation_update_volumes(&s, &planned.volumes), 0);
        assert_int_equal(s.volumes.n, 3);
        assert_string_equal(s.volumes.items[1].target, "solo:iso");
        assert_int_equal(s.bytes, 2 + 4 + 16);
        assert_int_equal(separation_count_done(&s, &s.volumes.items[1]), 2);
        assert_int_equal(separation_count_done(&s, &s.volumes.items[2]), 2 + 4);
        s.phase = SEPARATE_ABORT;
        assert_int_equal(separation_count_done(&s, &s.volumes.items[1]), 0);
        s.volumes.items[0].returned = strdup("sh:moved");
        assert_int_equal(separation_count_done(&s, &s.volumes.items[1]), 2);
}

static void luns_count_as_unmapped_only_by_a_scan_of_the_leaving_node(void **state)
{
        AUTO(separation_deinit) Separation s = { 0 };

        (void) state;
        assert_int_equal(load(HEAD ",'proof':[{'storage':'gone','node':'n3','result':'the LUN is not mapped'},"
                                   "{'storage':'own','node':'n1','result':'the LUN is not mapped'},"
                                   "{'storage':'ibm','node':'n3','result':'reservation conflict','ok':1}]}",
                              &s),
                         0);
        assert_true(separation_is_unmapped(&s, "gone"));
        assert_false(separation_is_unmapped(&s, "own") || separation_is_unmapped(&s, "ibm") ||
                     separation_is_unmapped(&s, "untried"));
}

static void probe_finds_the_data_by_its_mark_or_else_by_its_identity(void **state)
{
        const SeparateProbe marked = { "directory", .mark = PROBE_FILE_WRITTEN }, group = { "vg", "uuid" };

        (void) state;
        assert_true(probe_is_same(&marked, &(SeparateProbe) { "nfs", .mark = PROBE_FILE_FOUND }));
        assert_false(probe_is_same(&marked, &(SeparateProbe) { "directory" }));
        assert_true(probe_is_same(&group, &group));
        assert_false(probe_is_same(&group, &(SeparateProbe) { "vg", "other" }));
        assert_false(probe_is_same(&(SeparateProbe) { 0 }, &(SeparateProbe) { .code = EACCES }));
        assert_true(probe_is_conclusive(&group) && probe_is_conclusive(&(SeparateProbe) { .code = EACCES }));
        assert_false(probe_is_conclusive(&(SeparateProbe) { .code = ETIMEDOUT }));
        assert_false(probe_is_conclusive(&(SeparateProbe) { .code = EIO }));
}

static void only_blockers_and_lost_findings_stop_a_plan(void **state)
{
        AUTO(separate_plan_deinit) SeparatePlan plan = { 0 };
        struct storaged_error err = STORAGED_ERROR_INIT;

        (void) state;
        finding_add(&plan, FINDING_QDEVICE, "a warning");
        assert_int_equal(findings_check(&plan, &err), 0);
        assert_int_equal(findings_check(&(SeparatePlan) { .is_incomplete = true }, &err), -ENOMEM);
        finding_add(&plan, FINDING_MEDIA, "guest %d", 100);
        assert_int_equal(findings_check(&plan, &err), -EBUSY);
        assert_string_equal(err.text, "guest 100: eject the image");
        for (enum finding_code code = 0; code < FINDING_CODE_MAX; code++)
                finding_add(&plan, code, "each has a row in the table");
        assert_int_equal(plan.blockers.n + plan.warnings.n, FINDING_CODE_MAX + 2);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(rewrite_keeps_every_member_also_of_a_later_release),
                cmocka_unit_test(journal_that_is_not_understood_is_refused),
                cmocka_unit_test(exactly_the_steps_from_the_commit_on_are_final),
                cmocka_unit_test(advice_is_the_command_of_the_first_open_step),
                cmocka_unit_test(node_may_leave_by_hand_only_from_the_last_step_before_the_commit),
                cmocka_unit_test(new_plan_replaces_only_volumes_that_have_not_moved),
                cmocka_unit_test(luns_count_as_unmapped_only_by_a_scan_of_the_leaving_node),
                cmocka_unit_test(probe_finds_the_data_by_its_mark_or_else_by_its_identity),
                cmocka_unit_test(only_blockers_and_lost_findings_stop_a_plan),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
