/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the order of a join's steps and of their undo, with real files. The services and the cluster are faked. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>

#include "core/job/thread.h"
#include "modules/members/conf.h"
#include "modules/members/bootstrap.h"
#include "modules/members/files.h"
#include "modules/members/services.h"
#include "tests/unit/core/play.h"

#define JOURNAL "/var/lib/storaged/join.json"
#define TREE BOOTSTRAP_STATE_DIR "/clusterfs.db"
#define BACKUP "/var/lib/storaged/before"
#define STOP "disable clusterfs\nstop clusterfs\ndisable corosync\nstop corosync\n"
#define START "enable corosync\nstart corosync\nenable clusterfs\nstart clusterfs\n"
#define DROPPED "lost-nodes\nfence-devices.json\nseparate.json\nisolate\n"
#define FROM_SYNC "tree\ncertificates\n" DROPPED "announce\nvote\n"

static const char *crash_at;

static void put(const char *file, const char *text)
{
        AUTO(freep) char *path = member_path(&play->core, file), *dir = strdup(path);

        *strrchr(dir, '/') = '\0';
        if (fs_mkdir_p(dir, 0700) < 0 || fs_write_atomic(path, text, strlen(text), 0600) < 0)
                abort();
}

static void has(const char *file, const char *expected)
{
        AUTO(freep) char *path = member_path(&play->core, file), *text = NULL;
        size_t len = 0;

        (void) fs_read_file(path, 1 << 20, &text, &len);
        assert_string_equal(text ?: "none", expected);
}

static int call(const char *line, struct storaged_error *err)
{
        int r = play_step(err, "%s", line);

        if (!str_eq(line, crash_at))
                return r;
        play->core.is_stopping = true;
        return error_set(err, -ECANCELED, "storaged ends");
}

int __wrap_job_service(Job *j, const char *verb, const char *service, struct storaged_error *err);
int __wrap_job_service(Job *j, const char *verb, const char *service, struct storaged_error *err)
{
        (void) j;
        return play_step(err, "%s %s", verb, service);
}

int __wrap_ready_check_tree(Job *j, void *unused, struct storaged_error *err);
int __wrap_ready_check_tree(Job *j, void *unused, struct storaged_error *err)
{
        (void) j, (void) unused;
        put(TREE, "the cluster's");
        return call("tree", err);
}

int __wrap_ready_check_certificates(Job *j, void *unused, struct storaged_error *err);
int __wrap_ready_check_certificates(Job *j, void *unused, struct storaged_error *err)
{
        (void) j, (void) unused;
        return call("certificates", err);
}

int __wrap_job_run(Job *j, const char *const *argv, unsigned timeout_s, ProcResult *ret, struct storaged_error *err);
int __wrap_job_run(Job *j, const char *const *argv, unsigned timeout_s, ProcResult *ret, struct storaged_error *err)
{
        (void) j, (void) timeout_s, (void) ret;
        return call(str_eq(argv[0], "rm") ? basename(argv[4]) : "announce", err);
}

int __wrap_job_conf_set_votes(Job *j, const char *node, unsigned votes, struct storaged_error *err);
int __wrap_job_conf_set_votes(Job *j, const char *node, unsigned votes, struct storaged_error *err)
{
        (void) j, (void) node, (void) votes;
        return call("vote", err);
}

int __wrap_job_conf_read(Job *j, json_object **ret, struct storaged_error *err);
int __wrap_job_conf_read(Job *j, json_object **ret, struct storaged_error *err)
{
        (void) j, (void) err;
        *ret = json_object_new_object();
        return 0;
}

int __wrap_job_member_remove_dir(Job *j, const char *dir, struct storaged_error *err);
int __wrap_job_member_remove_dir(Job *j, const char *dir, struct storaged_error *err)
{
        AUTO(freep) char *path = member_path(job_get_core(j), dir);

        (void) scratch_remove(path);
        return play_step(err, "remove tree");
}

const Member *__wrap_membership_get_members(const Membership *m, size_t *ret_n);
const Member *__wrap_membership_get_members(const Membership *m, size_t *ret_n)
{
        static const Member members[] = { { "n1", .is_online = true, .is_local = true }, { "n2", .is_online = true } };

        (void) m;
        *ret_n = 2;
        return members;
}

int __wrap_guard_set(const char *dir);
int __wrap_guard_set(const char *dir)
{
        (void) dir;
        return 0;
}

static int join(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *plan = play_json(
                "{'corosync_conf':'new','corosync_authkey':'new key','timeout':'0','force':'1','backup':'" BACKUP "'}");

        (void) data, (void) ret;
        return job_bootstrap_run(j, plan, err);
}

static const char *restart(void)
{
        crash_at = play->fails[0] = NULL;
        play->core.is_stopping = false;
        strbuf_deinit(&play->calls);
        bootstrap_background_task.on_event(&play->core, &(BackgroundEvent) { WAKE_ON_START });
        while (play->core.n_jobs > 0)
                assert_true(sd_event_run(play->core.event, 30 * USEC_PER_SEC) > 0);
        return play->calls.data ?: "";
}

static int setup(void **state)
{
        (void) play_setup(state);
        crash_at = NULL;
        put(TREE, "its own");
        put(FILE_OWN_CONF, "old");
        return 0;
}

static void is_member(void)
{
        has(TREE, "the cluster's");
        has(BACKUP "/clusterfs.db", "its own");
        has(FILE_OWN_CONF, "new");
        has(FILE_AUTHKEY, "new key");
        has(JOURNAL, "none");
}

static void is_as_before(void)
{
        has(TREE, "its own");
        has(FILE_OWN_CONF, "old");
        has(FILE_AUTHKEY, "none");
        has(JOURNAL, "none");
}

static void services_are_disabled_while_files_change_and_the_vote_comes_last(void **state)
{
        (void) state;
        assert_string_equal(play_job(join), STOP "stop corosync\n" START FROM_SYNC);
        assert_int_equal(play->code, 0);
        is_member();
}

static void any_failure_before_the_vote_puts_the_node_back(void **state)
{
        (void) state;
        for (play->fail_at = 1; play->fail_at <= 11; play->fail_at++) {
                assert_true(str_ends_with(play_job(join), "enable clusterfs\nstart clusterfs\n"));
                assert_non_null(strstr(play->text, "This node has its previous configuration"));
                is_as_before();
        }
}

static void failed_vote_undoes_nothing(void **state)
{
        (void) state;
        play->fails[0] = "vote";
        assert_true(str_ends_with(play_job(join), FROM_SYNC));
        assert_non_null(strstr(play->text, "To finish, run pvecm votes"));
        is_member();
}

static void restart_continues_with_the_interrupted_step(void **state)
{
        (void) state;
        crash_at = "certificates";
        (void) play_job(join);
        assert_string_equal(restart(), "certificates\n" DROPPED "announce\nvote\n");
        is_member();
        assert_string_equal(restart(), "");
}

static void restart_repeats_a_failed_undo(void **state)
{
        (void) state;
        play->fails[0] = "certificates";
        play->fails[1] = "remove tree";
        (void) play_job(join);
        assert_non_null(strstr(play->text, "The undo failed, too"));
        assert_string_equal(restart(), STOP "remove tree\nenable clusterfs\nstart clusterfs\n");
        is_as_before();
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(services_are_disabled_while_files_change_and_the_vote_comes_last, setup,
                                                play_teardown),
                cmocka_unit_test_setup_teardown(any_failure_before_the_vote_puts_the_node_back, setup, play_teardown),
                cmocka_unit_test_setup_teardown(failed_vote_undoes_nothing, setup, play_teardown),
                cmocka_unit_test_setup_teardown(restart_continues_with_the_interrupted_step, setup, play_teardown),
                cmocka_unit_test_setup_teardown(restart_repeats_a_failed_undo, setup, play_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
