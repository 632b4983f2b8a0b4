/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests routes whose row has a job: their answers, their tasks, and how long their requests live. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/request.h"
#include "base/alloc.h"
#include "base/try.h"
#include "core/module.h"
#include "modules/guest-domain/follow.h"
#include "tests/unit/core/play.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define LOCK "storaged-try"
#define LONG_USEC (3600 * USEC_PER_SEC)

static sd_event_source *gate; /* job_wake() lets the job behind it continue */

static bool is_mode(const Request *r, const char *mode)
{
        return str_eq(request_get(r, "mode"), mode);
}

static int run_task(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const TaskSpec task = { r->user, request_get(r, "thing"), "disk", .is_sync = is_mode(r, "sync") };

        if (is_mode(r, "refuse"))
                return error_set_param(err, -ENOENT, "thing", "there is no such thing");
        if (is_mode(r, "rename"))
                job_rename(j, "mend", "100@st");
        TRY(job_become_task(j, &task, err));
        TRY(job_hold_lock(j, LOCK, LONG_USEC, err));
        TRY(job_sleep_until_woken(j, LONG_USEC, &gate, err));
        if (is_mode(r, "fail") || !job_get_lock(j))
                return error_set(err, -EBUSY, "the thing is busy");
        *ret = JSON_OBJECT(J_STRING("thing", request_get(r, "thing")));
        return 0;
}

static int run_list(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        TRY(job_sleep(j, 1, err));
        request_reply_list(r, json_array(), 7);
        return 0;
}

static const ParamSpec params[] = { { .name = "thing" }, { .name = "mode" }, { 0 } };
static const Route routes[] = {
        { "POST", "/try", params, .permission = PERMIT_ROOT, .job = { "try", "{thing}", run_task } },
        { "GET", "/try", .permission = PERMIT_ROOT, .job = { "list", "things", run_list } },
        { 0 },
};
static const Module try_module = { .name = "try", .routes = MODULE_ROUTES(routes) };

static void run_until_idle(void)
{
        while (sd_event_run(play->core.event, 0) > 0)
                ;
}

static void run_until(bool (*is_reached)(void))
{
        while (!is_reached())
                assert_true(sd_event_run(play->core.event, 30 * USEC_PER_SEC) > 0);
}

static bool is_at_gate(void)
{
        return gate;
}

static bool have_jobs_ended(void)
{
        return play->core.n_jobs == 0;
}

static void open_gate(void)
{
        run_until(is_at_gate);
        job_wake(gate);
        run_until(have_jobs_ended);
}

/* Dispatches a request. Its job begins when the event loop runs. */
static Request *dispatch_to(const char *method, const char *path, const char *query)
{
        AUTO(freep) char *target = xasprintf("/api2/json%s?%s", path, query);
        Request *r = NULL;

        assert_int_equal(request_new(&r, &play->core, method, target), 0);
        r->user = "root@pam";
        request_begin(r);
        request_dispatch(r, NULL);
        return r;
}

static Request *dispatch(const char *method, const char *query)
{
        return dispatch_to(method, "/try", query);
}

/* Returns the status of the only task, or NULL if there is no task. */
static json_object *get_task(void)
{
        const TaskFilter all = { .source = "all", .limit = 10 };
        AUTO_JSON *rows = NULL;
        json_object *status = NULL;
        uint64_t total;

        assert_int_equal(task_store_list(play->core.tasks, &all, &rows, &total, NULL), 0);
        if (total == 0)
                return NULL;
        assert_int_equal(total, 1);
        assert_int_equal(
                task_store_status(play->core.tasks, json_get_string(json_get_row(rows, 0), "upid"), &status, NULL), 0);
        return status;
}

static void assert_task(const char *key, const char *expected)
{
        AUTO_JSON *status = get_task();

        assert_non_null(json_get(status, key));
        assert_string_equal(json_object_get_string(json_get(status, key)), expected);
}

static void assert_answer(const Request *r, int status, const char *part)
{
        assert_true(r->is_done);
        assert_int_equal(r->status, status);
        if (!strstr(r->body, part))
                fail_msg("'%s' is not in %s", part, r->body);
}

static void a_task_is_answered_before_it_has_its_lock(void **state)
{
        AUTO(request_unrefp) Request *first = dispatch("POST", "thing=a"), *second = NULL;

        (void) state;
        run_until(is_at_gate);
        second = dispatch("POST", "thing=b");
        run_until_idle();
        assert_answer(first, 200, ":try:a:root@pam:");
        assert_answer(second, 200, ":try:b:root@pam:");
        job_wake(gate);
        while (play->core.n_jobs > 1)
                assert_true(sd_event_run(play->core.event, 30 * USEC_PER_SEC) > 0);
        open_gate();
        assert_int_equal(task_store_count_ended(play->core.tasks, true), 2);
}

static void a_task_and_its_lock_have_the_computed_name(void **state)
{
        AUTO(request_unrefp) Request *r = dispatch("POST", "thing=st&mode=rename");
        AUTO_JSON *locks = NULL, *task = NULL, *after = NULL;

        (void) state;
        run_until(is_at_gate);
        locks = cluster_locks_to_json(play->core.locks);
        assert_string_equal(json_get_string(json_find_row(locks, "name", LOCK), "reason"), "mend 100@st");
        task = get_task();
        assert_non_null(strstr(json_text(task), "\"st:disk\""));
        assert_task("type", "mend");
        assert_task("id", "100@st");
        open_gate();
        after = cluster_locks_to_json(play->core.locks);
        assert_int_equal(json_count_rows(after), 0);
}

static void an_early_error_is_the_answer_and_leaves_no_task(void **state)
{
        AUTO(request_unrefp) Request *r = dispatch("POST", "thing=a&mode=refuse");

        (void) state;
        run_until(have_jobs_ended);
        assert_answer(r, 404, "there is no such thing");
        assert_null(get_task());
}

static void a_late_error_ends_the_task(void **state)
{
        AUTO(request_unrefp) Request *r = dispatch("POST", "thing=a&mode=fail");

        (void) state;
        open_gate();
        assert_answer(r, 200, "UPID:");
        assert_task("exitstatus", "the thing is busy");
}

static void a_synchronous_task_is_answered_with_its_result(void **state)
{
        AUTO(request_unrefp) Request *r = dispatch("POST", "thing=a&mode=sync");

        (void) state;
        run_until(is_at_gate);
        assert_false(r->is_done);
        assert_task("status", "running");
        open_gate();
        assert_answer(r, 200, "{\"data\":{\"thing\":\"a\"}}");
        assert_task("exitstatus", "OK");
}

static void the_request_outlives_its_answer_and_its_client(void **state)
{
        AUTO(request_unrefp) Request *r = dispatch("POST", "thing=a");
        AUTO_JSON *task = NULL;

        (void) state;
        request_detach(r);
        run_until(is_at_gate);
        assert_true(r->is_done);
        assert_int_equal(r->n_refs, 2); /* this test's, and the job's */
        open_gate();
        assert_int_equal(r->n_refs, 1);
        task = get_task();
        assert_string_equal(json_get_string(json_get(task, "result"), "thing"), "a");
}

static void a_job_may_answer_by_itself(void **state)
{
        AUTO(request_unrefp) Request *r = dispatch("GET", "");

        (void) state;
        run_until(have_jobs_ended);
        assert_answer(r, 200, "{\"data\":[],\"total\":7}");
        assert_int_equal(r->n_refs, 1);
}

static void no_task_begins_while_storaged_stops(void **state)
{
        AUTO(request_unrefp) Request *r = dispatch("POST", "thing=a");

        (void) state;
        play->core.is_stopping = true;
        jobs_end(&play->core);
        assert_answer(r, 500, "try a: storaged is stopping");
        assert_null(get_task());
}

static void a_passive_core_refuses_a_task(void **state)
{
        TaskStore *tasks = TAKE(play->core.tasks);
        AUTO(request_unrefp) Request *r = dispatch("POST", "thing=a");

        (void) state;
        run_until(have_jobs_ended);
        play->core.tasks = tasks;
        assert_answer(r, 501, "the task 'try a' needs a running storaged");
}

static void the_limit_of_jobs_refuses_a_request(void **state)
{
        AUTO(request_unrefp) Request *r = NULL;

        (void) state;
        play->core.n_jobs = JOBS_MAX;
        r = dispatch("POST", "thing=a");
        play->core.n_jobs = 0;
        assert_answer(r, 503, "has reached its limit");
        assert_int_equal(r->n_refs, 1);
        assert_null(get_task());
}

static unsigned n_lease_updates;

void __real_background_task_schedule(Core *c, const BackgroundTask *d, uint64_t usec);
void __wrap_background_task_schedule(Core *c, const BackgroundTask *d, uint64_t usec);
void __wrap_background_task_schedule(Core *c, const BackgroundTask *d, uint64_t usec)
{
        if (d == &follow_background_task)
                n_lease_updates++;
        else
                __real_background_task_schedule(c, d, usec);
}

static void a_refused_hook_still_updates_the_leases(void **state)
{
        AUTO(request_unrefp) Request *hook = NULL;

        (void) state;
        n_lease_updates = 0;
        play->core.n_jobs = JOBS_MAX;
        hook = dispatch_to("POST", "/nodes/localhost/guests/hook", "event=%7B%7D");
        play->core.n_jobs = 0;
        assert_answer(hook, 503, "has reached its limit");
        assert_int_equal(n_lease_updates, 1);
}

#define TEST(fn) cmocka_unit_test_setup_teardown(fn, play_setup, play_teardown)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(a_task_is_answered_before_it_has_its_lock),
                TEST(a_task_and_its_lock_have_the_computed_name),
                TEST(an_early_error_is_the_answer_and_leaves_no_task),
                TEST(a_late_error_ends_the_task),
                TEST(a_synchronous_task_is_answered_with_its_result),
                TEST(the_request_outlives_its_answer_and_its_client),
                TEST(a_job_may_answer_by_itself),
                TEST(no_task_begins_while_storaged_stops),
                TEST(a_passive_core_refuses_a_task),
                TEST(the_limit_of_jobs_refuses_a_request),
                TEST(a_refused_hook_still_updates_the_leases),
        };

        modules_register_all();
        modules_register((const Module *const[]) { &try_module, NULL });
        return cmocka_run_group_tests(tests, NULL, NULL);
}
