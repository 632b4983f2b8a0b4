/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the jobs that only query nodes: probing a storage, finding its leftovers, and summarizing LUNs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "modules/san/lun/lun-cluster.h"
#include "core/storage/dry-run.h"
#include "modules/guest/removal-preview.h"
#include "core/volume/volume.h"
#include "tests/unit/core/two-nodes.h"

static bool misses_mark;
static int fail_code;

static char *nodes_answer(unsigned node, const char *request)
{
        (void) node;
        if (str_eq(request, "luns"))
                return strdup("{\"luns\":[],\"links\":[]}");
        if (str_eq(request, "content"))
                return strdup("[{\"content\":\"iso\",\"size\":5}]");
        if (strstr(request, "mark=look") && !misses_mark)
                return strdup("{\"mark\":\"look\"}");
        return strdup(strstr(request, "mark=write") ? "{\"mark\":\"write\"}" : "{}");
}

int __wrap_job_dry_run_here(Job *j, const DryRunCall *call, json_object **ret, struct storaged_error *err);
int __wrap_job_dry_run_here(Job *j, const DryRunCall *call, json_object **ret, struct storaged_error *err)
{
        JobCall *wait = job_call_new(j, err, "asking");
        char request[32];

        if (!wait)
                return err->code;
        (void) snprintf(request, sizeof(request), "trial mark=%s", call->mark);
        nodes_request(1, request, job_call_on_reply, wait);
        return job_call_wait(wait, NULL, NULL, ret, err);
}

void __wrap_volume_call(Core *c, const VolumeCall *call, reply_fn fn, void *userdata);
void __wrap_volume_call(Core *c, const VolumeCall *call, reply_fn fn, void *userdata)
{
        (void) c, (void) call;
        nodes_request(1, "content", fn, userdata);
}

static int setup(void **state)
{
        misses_mark = false;
        fail_code = 0;
        nodes_refuse = NULL;
        return nodes_teardown(state);
}

static void trial(Core *c)
{
        const struct storaged_pair pairs[] = { { "vgname", "vg2" }, { "shared", "1" } };

        play->fail_code = fail_code;
        dry_run_start(c, &(DefinitionChange) { .type = "lvm", .pairs = pairs, .n_pairs = 2 }, play_on_end, NULL);
}

static void removal_preview_of_local(Core *c)
{
        removal_preview_query(c, "local", play_on_end, NULL);
}

static void removal_preview_of_shared(Core *c)
{
        removal_preview_query(c, "ibm", play_on_end, NULL);
}

static int list_summaries(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        int r = job_list_luns(j, 0, NULL, true, &text, err);

        (void) data;
        if (r < 0)
                return r;
        return json_parse(text.data, text.len, ret);
}

static void summary(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "list", .id = "LUNs", .run = list_summaries }, play_on_end, NULL);
}

static const char *result_of(void (*job)(Core *c))
{
        assert_string_equal(nodes_run(job), "");
        return json_text(play->result);
}

static void trial_always_removes_its_mark(void **state)
{
        (void) state;
        assert_contains(result_of(trial), "{\"ok\":1");
        assert_contains(play->calls.data, "mark=remove");
        misses_mark = true;
        assert_contains(result_of(trial), "STORAGE_DIFFERS");
        assert_contains(play->calls.data, "mark=remove");
        nodes_refuse = "n1 trial mark=look";
        assert_contains(result_of(trial), "{\"node\":\"n1\",\"ok\":0");
        assert_contains(play->calls.data, "mark=remove");
}

static void a_node_that_cannot_try_fails_the_trial(void **state)
{
        (void) state;
        nodes_refuse = "n2";
        assert_contains(result_of(trial), "{\"ok\":0");
        fail_code = -ENOENT;
        assert_contains(result_of(trial), "{\"ok\":0");
}

static void volumes_are_counted_once(void **state)
{
        (void) state;
        assert_contains(result_of(removal_preview_of_shared), "\"volumes\":1,\"size\":5");
        assert_contains(result_of(removal_preview_of_local), "\"volumes\":2,\"size\":10");
        nodes_refuse = "n2";
        assert_contains(result_of(removal_preview_of_local), "[{\"node\":\"n2\",\"reason\":\"played\"}],\"volumes\":1");
}

static void check_ended(Core *c)
{
        (void) c;
        assert_true(play->code == -ECANCELED || play->result);
}

static void storaged_ends_at_each_wait(void **state)
{
        (void) state;
        assert_true(nodes_cuts(PLAY_END, trial, check_ended) >= 8);
        assert_true(nodes_cuts(PLAY_END, removal_preview_of_local, check_ended) >= 3);
        assert_true(nodes_cuts(PLAY_END, summary, check_ended) >= 3);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(trial_always_removes_its_mark, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(a_node_that_cannot_try_fails_the_trial, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(volumes_are_counted_once, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(storaged_ends_at_each_wait, setup, nodes_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
