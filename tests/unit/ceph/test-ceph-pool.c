/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that a Ceph pool and its storage are created together or not at all, at any failure or interruption. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>
#include <unistd.h>

#include "modules/ceph/ceph.h"
#include "core/storage/action.h"
#include "core/storage/definition.h"
#include "tests/unit/core/play.h"

#define CREATE "ceph-pool-create pool-name=kube application=rbd username=admin"
#define WITH_STORAGE " client=store client-keyring=KEY keep-note=1\n"
#define DEFINE "add store: pool=kube username=store"
#define DESTROY "ceph-pool-destroy pool-name=kube username=admin client=store\n"

static void add_pairs(StrBuf *b, const struct storaged_pair *pairs, size_t n)
{
        for (size_t i = 0; i < n; i++)
                strbuf_addf(b, " %s=%s", pairs[i].key, str_eq(pairs[i].key, "client-keyring") ? "KEY" : pairs[i].value);
}

static void make_file(const char *name)
{
        AUTO(freep) char *path = NULL;

        if (str_printf(&path, "%s/ceph/%s", play->core.paths.priv, name) < 0 || fs_write_atomic(path, "x", 1, 0600) < 0)
                abort();
}

static bool is_file(const char *name)
{
        AUTO(freep) char *path = NULL;

        assert_int_equal(str_printf(&path, "%s/ceph/%s", play->core.paths.priv, name), 0);
        return access(path, F_OK) == 0;
}

/*
 * Fakes the Ceph plugin's action. It writes the Ceph user's key, and leaves the marker file *.creating if the caller
 * still has to finish the creation.
 */
int __wrap_job_act_here(Job *j, const ActionCall *action, json_object **ret, struct storaged_error *err);
int __wrap_job_act_here(Job *j, const ActionCall *action, json_object **ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf line = STRBUF_INIT;
        JobCall *call = job_call_new(j, err, "acting");

        if (!call)
                return err->code;
        strbuf_adds(&line, action->action);
        add_pairs(&line, action->args, action->n_args);
        play_reply(job_call_on_reply, call, NULL, "%s", line.data);
        if (strstr(line.data, "keep-note")) {
                make_file("kube.creating");
                make_file("store.keyring");
        }
        return job_call_wait(call, job_stop_at_end, NULL, ret, err);
}

void __wrap_definition_add(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata);
void __wrap_definition_add(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata)
{
        AUTO(strbuf_deinit) StrBuf line = STRBUF_INIT;

        (void) c;
        add_pairs(&line, change->pairs, change->n_pairs);
        play_reply(fn, userdata, NULL, "add %s:%s", change->id, line.data);
}

static CephPoolCreate spec;

static int run_create(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data, (void) ret;
        return job_ceph_pool_create(j, &spec, err);
}

static void begin(Core *c)
{
        static const struct storaged_pair pairs[] = { { "pool-name", "kube" },
                                                      { "application", "rbd" },
                                                      { "username", "admin" } };

        spec.pool = "kube";
        spec.call = (CephCall) { .action = "ceph-pool-create", .pairs = pairs, .n_pairs = 3, .user = "root@pam" };
        job_begin(c, &(JobSpec) { .name = "cephcreatepool", .id = "kube", .run = run_create }, play_on_end, NULL);
}

/* Creates the pool, and checks which calls that makes, and that its task succeeds. */
static void expect_success(const char *calls)
{
        play_run(begin);
        assert_string_equal(play->calls.data, calls);
        assert_string_equal(play->text, "OK");
}

/* The same, but the task must end with "played", the error of the call that play->fails names. */
static void expect_failure(const char *calls)
{
        play_run(begin);
        assert_string_equal(play->calls.data, calls);
        assert_string_equal(play->text, "played");
}

static void pool_alone(void **state)
{
        (void) state;
        spec = (CephPoolCreate) { 0 };
        expect_success(CREATE "\n");
}

static void pool_alone_refused(void **state)
{
        (void) state;
        spec = (CephPoolCreate) { 0 };
        play->fails[0] = "ceph-pool-create";
        expect_failure(CREATE "\n"); /* no call to destroy the pool follows */
}

static void pool_and_storage(void **state)
{
        (void) state;
        spec = (CephPoolCreate) { .add_storage = "store" };
        expect_success(CREATE WITH_STORAGE DEFINE "\n");
        assert_true(is_file("store.keyring"));
        assert_false(is_file("kube.creating"));
}

static void erasure_coded(void **state)
{
        (void) state;
        spec = (CephPoolCreate) { .add_storage = "store", .content = "images", .is_erasure = true };
        play->fails[0] = "add";
        expect_failure(CREATE WITH_STORAGE DEFINE " data-pool=kube-data content=images\n" DESTROY
                                                  "ceph-pool-destroy pool-name=kube-data username=admin\n");
        assert_false(is_file("store.keyring"));
        assert_false(is_file("kube.creating"));
}

/* If the undo fails, the file *.creating stays, so that the next create of that name removes the leftovers. */
static void undo_refused(void **state)
{
        (void) state;
        spec = (CephPoolCreate) { .add_storage = "store" };
        play->fails[0] = "add";
        play->fails[1] = "ceph-pool-destroy";
        expect_failure(CREATE WITH_STORAGE DEFINE "\n" DESTROY);
        assert_true(is_file("kube.creating"));
}

static void storage_exists(void **state)
{
        (void) state;
        spec = (CephPoolCreate) { .add_storage = "local" };
        play_run(begin);
        assert_int_equal(play->code, -EEXIST);
        assert_null(play->calls.data);
}

/* Checks that a stopped task has created both the pool and the storage, or neither. */
static void check_stopped(Core *c)
{
        bool is_defined = strstr(play->calls.data, "\nadd ");

        (void) c;
        assert_true(is_defined != (strstr(play->calls.data, DESTROY) != NULL) || !play->calls.data);
        assert_string_equal(play->text, is_defined ? "OK" : "received interrupt");
        assert_int_equal(is_file("store.keyring"), is_defined);
        assert_false(is_file("kube.creating"));
}

/* Checks that a shutdown of storaged undoes nothing, and keeps the file *.creating unless the storage is defined. */
static void check_end(Core *c)
{
        (void) c;
        assert_null(strstr(play->calls.data, "destroy"));
        assert_true(is_file("store.keyring"));
        assert_int_equal(is_file("kube.creating"), !str_eq(play->text, "OK"));
}

static void cut_off_at_every_wait(void **state)
{
        (void) state;
        spec = (CephPoolCreate) { .add_storage = "store" };
        assert_int_equal(play_cuts(PLAY_STOPPED, NULL, begin, check_stopped), 5);
        assert_int_equal(play_cuts(PLAY_END, NULL, begin, check_end), 5);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(pool_alone, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(pool_alone_refused, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(pool_and_storage, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(erasure_coded, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(undo_refused, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(storage_exists, play_setup, play_teardown),
                cmocka_unit_test(cut_off_at_every_wait),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
