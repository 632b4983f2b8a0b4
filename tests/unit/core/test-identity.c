/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which worker reports a storage's identity, and when the storage is activated and deactivated for that. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>

#include "core/storage/identity.h"
#include "core/storage/storage.h"
#include "tests/unit/core/play.h"

#define STORED "san: stored\n\ttarget a\n"
#define ANSWER "{\"kind\":\"san\",\"id\":\"1\"}"
#define NAME "0123456789abcdef0123456789abcdef"

static IdentityCall question;

static int play_call(Job *j, const char *worker, const StorageCall *call, json_object **ret, struct storaged_error *err)
{
        JobCall *wait = job_call_new(j, err, "asking");

        if (!wait)
                return err->code;
        play_reply(job_call_on_reply, wait, ANSWER, "%s: %s %s%s", worker, call->op,
                   json_get_string(call->args, "mark"), call->needs_activation ? ", activated" : "");
        return job_call_wait(wait, NULL, NULL, ret, err);
}

int __wrap_job_storage(Job *j, const StorageConfig *s, const StorageCall *call, json_object **ret,
                       struct storaged_error *err);
int __wrap_job_storage(Job *j, const StorageConfig *s, const StorageCall *call, json_object **ret,
                       struct storaged_error *err)
{
        (void) s;
        return play_call(j, "its worker", call, ret, err);
}

int __wrap_job_worker(Job *j, const Type *type, const StorageConfig *s, const StorageCall *call, json_object **ret,
                      struct storaged_error *err);
int __wrap_job_worker(Job *j, const Type *type, const StorageConfig *s, const StorageCall *call, json_object **ret,
                      struct storaged_error *err)
{
        (void) type, (void) s;
        return play_call(j, "a worker", call, ret, err);
}

int __wrap_oneshot_run(Core *c, const Type *type, const StorageConfig *s, const StorageCall *call, OneShot **ret,
                       struct storaged_error *err);
int __wrap_oneshot_run(Core *c, const Type *type, const StorageConfig *s, const StorageCall *call, OneShot **ret,
                       struct storaged_error *err)
{
        (void) c, (void) type, (void) ret, (void) err;
        strbuf_addf(&play->calls, "%s %s\n", call->op, s->id);
        call->done(call->userdata, "null", 4, NULL);
        return 0;
}

static void prepare(Core *c)
{
        play_storages(c, STORED);
}

static int identify(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        return job_identify(j, &question, ret, err);
}

static void begin(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "play", .id = "", .run = identify }, play_on_end, NULL);
}

static void run(const IdentityCall *call, const char *calls)
{
        question = *call;
        prepare(&play->core);
        play_run(begin);
        assert_string_equal(play->calls.data ? play->calls.data : "", calls);
}

static void stored(void **state)
{
        (void) state;
        run(&(IdentityCall) { .storage = "stored", .mark = "look", .name = NAME }, "its worker: identify look\n");
        assert_int_equal(play->code, 0);
        assert_string_equal(json_get_string(play->result, "id"), "1");
}

static void stored_refused(void **state)
{
        (void) state;
        play->fails[0] = "its";
        run(&(IdentityCall) { .storage = "stored", .mark = "write", .name = NAME },
            "its worker: identify write, activated\n");
        assert_int_equal(play->code, -EIO);
}

static void given(void **state)
{
        (void) state;
        run(&(IdentityCall) { .storage = "new", .text = "san: new\n\ttarget b\n", .mark = "none", .is_used = true },
            "a worker: identify none, activated\n");
}

/* A rejected new storage is deactivated, even if its probe file could not be removed. */
static void given_and_not_accepted(void **state)
{
        (void) state;
        play->fails[0] = "a worker";
        run(&(IdentityCall) { .storage = "new", .text = "san: new\n\ttarget b\n", .mark = "remove", .is_undone = true },
            "a worker: identify remove\ndeactivate new\n");
        assert_int_equal(play->code, -EIO);
}

/* A rejected change does not deactivate the existing storage. */
static void changed_and_not_accepted(void **state)
{
        (void) state;
        run(
                &(IdentityCall) {
                        .storage = "stored", .text = "san: stored\n\ttarget b\n", .mark = "remove", .is_undone = true },
                "a worker: identify remove\n");
}

static void nothing_to_ask(void **state)
{
        (void) state;
        run(&(IdentityCall) { .storage = "new", .text = "san: other\n\ttarget b\n", .mark = "none" }, "");
        assert_int_equal(play->code, -EINVAL);
}

static void no_such_storage(void **state)
{
        (void) state;
        run(&(IdentityCall) { .storage = "new", .mark = "none" }, "");
        assert_int_equal(play->code, -ENOENT);
}

static void check_end(Core *c)
{
        (void) c;
        assert_null(strstr(play->calls.data, "deactivate"));
}

static void cut_off_at_every_wait(void **state)
{
        (void) state;
        question = (IdentityCall) {
                .storage = "new", .text = "san: new\n\ttarget b\n", .mark = "remove", .is_undone = true
        };
        assert_int_equal(play_cuts(PLAY_END, prepare, begin, check_end), 2);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(stored, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(stored_refused, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(given, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(given_and_not_accepted, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(changed_and_not_accepted, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(nothing_to_ask, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(no_such_storage, play_setup, play_teardown),
                cmocka_unit_test(cut_off_at_every_wait),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
