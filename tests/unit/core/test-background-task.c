/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests what wakes background tasks, and when they run again. The test fires their timers itself, so it never waits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>

#include "base/guard.h"
#include "base/timer.h"
#include "base/macro.h"
#include "core/job/aside.h"
#include "core/job/background-task.h"
#include "tests/unit/core/play.h"

#define HOUR_USEC (3600 * USEC_PER_SEC)
#define NEVER UINT64_MAX

static struct {
        int result;         /* what the next run returns */
        const char *reason; /* the message, if `result` is an error */
        bool waits;         /* a run waits until the test ends `call` */
        JobCall *call;
        sd_event_source **timer; /* the timer that was armed last */
        unsigned n_runs, n_done, n_freed, n_events;
        const char *path; /* the path in the last event */
        StrBuf log;
        uint64_t now_usec;  /* if it is set, the clock stands still at this time */
        uint64_t wait_usec; /* the delay for which the last timer was armed */
} seen;

int __real_clock_gettime(clockid_t id, struct timespec *ret);
int __wrap_clock_gettime(clockid_t id, struct timespec *ret);
int __wrap_clock_gettime(clockid_t id, struct timespec *ret)
{
        if (seen.now_usec == 0)
                return __real_clock_gettime(id, ret);
        *ret = (struct timespec) { (time_t) (seen.now_usec / USEC_PER_SEC),
                                   (long) (seen.now_usec % USEC_PER_SEC) * 1000 };
        return 0;
}

void __real_timer_arm(sd_event *event, sd_event_source **timer, uint64_t usec, sd_event_time_handler_t fn, void *data);
void __wrap_timer_arm(sd_event *event, sd_event_source **timer, uint64_t usec, sd_event_time_handler_t fn, void *data);
void __wrap_timer_arm(sd_event *event, sd_event_source **timer, uint64_t usec, sd_event_time_handler_t fn, void *data)
{
        seen.timer = timer;
        seen.wait_usec = usec;
        __real_timer_arm(event, timer, usec, fn, data);
}

void __wrap_log_write(int level, int error, const LogContext *context, const char *file, int line, const char *fmt,
                      ...);
void __wrap_log_write(int level, int error, const LogContext *context, const char *file, int line, const char *fmt, ...)
{
        char text[256];
        va_list ap;

        (void) level, (void) error, (void) context, (void) file, (void) line;
        va_start(ap, fmt);
        (void) vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        strbuf_addf(&seen.log, "%s\n", text);
}

static int run(Job *j, void *data, struct storaged_error *err)
{
        int r = 0;

        seen.n_runs++;
        strbuf_addf(&play->calls, "%s%s%s\n", job_get_name(j), data ? ": " : "", data ? (const char *) data : "");
        if (seen.waits) {
                seen.call = job_call_new(j, err, "waiting for the test");
                r = job_call_wait(seen.call, NULL, NULL, NULL, err);
        }
        if (r < 0)
                return r;
        return seen.result < 0 ? error_set(err, seen.result, "%s", seen.reason) : seen.result;
}

static void on_done(Core *c);

static const BackgroundTask background_task = {
        .name = "try",
        .id = "it",
        .wake_on = WAKE_ON_START | WAKE_ON_MEMBERS,
        .files = WATCHED_FILES("a.cfg", "priv/b*"),
        .run = run,
        .on_done = on_done,
        .retry_first_usec = HOUR_USEC,
        .retry_max_usec = 5 * HOUR_USEC,
        .failure = "can't try %s",
};

static void on_done(Core *c)
{
        seen.n_done += !background_task_is_running(c, &background_task);
}

static int setup(void **state)
{
        memset(&seen, 0, sizeof(seen));
        seen.reason = "played";
        return play_setup(state);
}

static void end_daemon(void)
{
        play->core.is_stopping = true;
        jobs_end(&play->core);
        background_tasks_end(&play->core);
}

static int teardown(void **state)
{
        end_daemon();
        strbuf_deinit(&seen.log);
        return play_teardown(state);
}

/* Does all that is due now, and returns how many runs have begun so far. */
static unsigned settle(void)
{
        while (sd_event_run(play->core.event, 0) > 0)
                ;
        return seen.n_runs;
}

static uint64_t hours_until_due(void)
{
        uint64_t at;

        (void) settle();
        if (!seen.timer || !*seen.timer || sd_event_source_get_enabled(*seen.timer, NULL) == 0)
                return NEVER;
        assert_true(sd_event_source_get_time(*seen.timer, &at) >= 0);
        return (at - now_usec() + HOUR_USEC / 2) / HOUR_USEC;
}

static void let_time_pass(void)
{
        assert_true(sd_event_source_set_time(*seen.timer, 0) >= 0);
        (void) settle();
}

static void end_run(void)
{
        job_call_done(TAKE(seen.call), NULL, NULL);
        (void) settle();
}

static bool wakes(BackgroundEvent e)
{
        unsigned before = seen.n_runs;

        background_tasks_notify(&play->core, &e);
        return settle() > before;
}

/* --- tests of what wakes a background task */

static void only_its_own_events_wake_it(void **state)
{
        (void) state;
        play->core.background_tasks = (const BackgroundTask *const[]) { &background_task, NULL };
        assert_true(wakes((BackgroundEvent) { WAKE_ON_START }));
        assert_true(wakes((BackgroundEvent) { WAKE_ON_MEMBERS }));
        assert_false(wakes((BackgroundEvent) { WAKE_ON_CONFIG }));
        assert_false(wakes((BackgroundEvent) { WAKE_ON_STATUS, .storage = "a.cfg" }));
        assert_true(wakes((BackgroundEvent) { WAKE_ON_FILE, .path = "a.cfg" }));
        assert_false(wakes((BackgroundEvent) { WAKE_ON_FILE, .path = "a.cfg.tmp" }));
        assert_false(wakes((BackgroundEvent) { WAKE_ON_FILE, .path = "a" }));
        assert_true(wakes((BackgroundEvent) { WAKE_ON_FILE, .path = "priv/b" }));
        assert_true(wakes((BackgroundEvent) { WAKE_ON_FILE, .path = "priv/b/c" }));
        assert_false(wakes((BackgroundEvent) { WAKE_ON_FILE, .path = "priv" }));
        assert_true(wakes((BackgroundEvent) { WAKE_ON_FILE })); /* any file */
        assert_int_equal(hours_until_due(), NEVER);
}

static void note_event(Core *c, const BackgroundEvent *e)
{
        (void) c;
        seen.n_events++;
        seen.path = e->path;
}

static void its_own_function_gets_each_event_once_instead(void **state)
{
        const BackgroundTask decides = { "try", .files = WATCHED_FILES("a*", "ab"), .on_event = note_event,
                                         .run = run };
        const BackgroundTask without_files = { "try", .wake_on = WAKE_ON_START, .run = run };

        (void) state;
        play->core.background_tasks = (const BackgroundTask *const[]) { &without_files, &decides, NULL };
        assert_false(wakes((BackgroundEvent) { WAKE_ON_FILE }));
        assert_false(wakes((BackgroundEvent) { WAKE_ON_FILE, .path = "ab" }));
        assert_int_equal(seen.n_events, 2);
        assert_string_equal(seen.path, "ab");
}

static void the_earliest_requested_time_wins(void **state)
{
        (void) state;
        background_task_schedule(&play->core, &background_task, 3 * HOUR_USEC);
        background_task_schedule(&play->core, &background_task, 2 * HOUR_USEC);
        background_task_schedule(&play->core, &background_task, 4 * HOUR_USEC);
        assert_int_equal(hours_until_due(), 2);
        background_task_cancel(&play->core, &background_task);
        assert_int_equal(hours_until_due(), NEVER);
        background_task_schedule(&play->core, &background_task, 0);
        background_task_schedule(&play->core, &background_task, 0);
        assert_int_equal(settle(), 1);
        assert_string_equal(play->calls.data, "try it\n");
}

static void wakeups_during_a_run_lead_to_one_more(void **state)
{
        (void) state;
        seen.waits = true;
        background_task_begin(&play->core, &background_task);
        assert_true(background_task_is_running(&play->core, &background_task));
        for (unsigned i = 0; i < 3; i++) {
                background_task_schedule(&play->core, &background_task, 0);
                assert_int_equal(settle(), 1);
        }
        background_task_begin(&play->core, &background_task);
        assert_int_equal(settle(), 1);
        /* The run fails, but the next run starts without a retry delay, because a wakeup is pending. */
        seen.result = -EIO;
        end_run();
        assert_int_equal(seen.n_runs, 2);
        seen.result = 0;
        end_run();
        assert_int_equal(seen.n_runs, 2);
        assert_int_equal(seen.n_done, 2);
        assert_int_equal(hours_until_due(), NEVER);
}

/* Simulates one run, and returns how many ms the next run must wait. Advances the clock past that wait. */
static uint64_t rest_after(const BackgroundTask *d, uint64_t run_ms)
{
        background_task_begin(&play->core, d);
        (void) settle();
        seen.now_usec += run_ms * USEC_PER_MSEC;
        end_run();
        background_task_schedule(&play->core, d, 0);
        seen.now_usec += seen.wait_usec;
        return seen.wait_usec / USEC_PER_MSEC;
}

static void a_paced_background_task_rests_only_in_a_long_burst(void **state)
{
        static const BackgroundTask paced = { "try", .run = run, .is_paced = true };

        (void) state;
        seen.waits = true;
        seen.now_usec = now_usec() + HOUR_USEC;
        for (unsigned i = 0; i < 10; i++)
                assert_int_equal(rest_after(&paced, 100), i < 5 ? 0 : 400);
        assert_int_equal(rest_after(&paced, 60000), 1000);
        seen.now_usec += 2 * USEC_PER_SEC;
        assert_int_equal(rest_after(&paced, 100), 0);
        assert_int_equal(rest_after(&background_task, 60000), 0);
        assert_int_equal(rest_after(&paced, 60000), 1000);
        background_task_hurry(&play->core, &paced);
        assert_int_equal(rest_after(&paced, 400), 0);
}

static void a_delay_and_a_period(void **state)
{
        static const BackgroundTask periodic = { "try", .wake_on = WAKE_ON_START, .delay_usec = HOUR_USEC,
                                                 .period_usec = 2 * HOUR_USEC, .run = run };

        (void) state;
        play->core.background_tasks = (const BackgroundTask *const[]) { &periodic, NULL };
        assert_false(wakes((BackgroundEvent) { WAKE_ON_START }));
        assert_int_equal(hours_until_due(), 1);
        let_time_pass();
        assert_int_equal(hours_until_due(), 2);
        seen.result = -EIO; /* the task has no retry delay, so its period applies */
        let_time_pass();
        assert_int_equal(hours_until_due(), 2);
        assert_string_equal(play->calls.data, "try n1\ntry n1\n");
}

/* --- tests of retries after a failure */

static void check_pauses_grow(int result)
{
        static const uint64_t hours[] = { 1, 2, 4, 5, 5 };

        seen.result = result;
        background_task_schedule(&play->core, &background_task, HOUR_USEC);
        for (size_t i = 0; i < ELEMENTSOF(hours); i++) {
                let_time_pass();
                assert_int_equal(hours_until_due(), hours[i]);
                assert_int_equal(background_task_get_pause(&play->core, &background_task), hours[i] * HOUR_USEC);
        }
        background_task_reset_pause(&play->core, &background_task);
        assert_int_equal(hours_until_due(), 5);
        let_time_pass();
        assert_int_equal(hours_until_due(), 1);
        seen.result = 1; /* a positive result counts as success */
        let_time_pass();
        assert_int_equal(hours_until_due(), NEVER);
        assert_int_equal(background_task_get_pause(&play->core, &background_task), 0);
}

static void pauses_double_until_a_run_succeeds(void **state)
{
        (void) state;
        check_pauses_grow(-EIO);
        check_pauses_grow(BACKGROUND_E_AGAIN);
}

static void a_job_that_is_refused_is_retried(void **state)
{
        static const BackgroundTask without_pauses = { "try", .run = run };
        const BackgroundTask *const both[] = { &background_task, &without_pauses };

        (void) state;
        for (unsigned i = 0; i < ELEMENTSOF(both); i++) {
                play->core.n_jobs = JOBS_MAX;
                background_task_schedule(&play->core, both[i], 0);
                assert_int_equal(hours_until_due(), 0);
                let_time_pass();
                assert_int_equal(hours_until_due(), 0);
                assert_int_equal(seen.n_runs, i);
                play->core.n_jobs = 0;
                let_time_pass();
                assert_int_equal(seen.n_runs, i + 1);
        }
}

static void a_vital_background_task_runs_at_the_limit_of_jobs(void **state)
{
        static const BackgroundTask vital = { .name = "probe", .run = run, .is_vital = true };

        (void) state;
        play->core.n_jobs = JOBS_MAX;
        background_task_schedule(&play->core, &vital, 0);
        let_time_pass();
        play->core.n_jobs = 0;
        assert_int_equal(seen.n_runs, 1);
}

static int scan(Core *c, void *fd, struct storaged_error *err)
{
        (void) c, (void) err;
        return poll(&(struct pollfd) { *(int *) fd, POLLIN }, 1, 30000) == 1 ? 0 : -ETIMEDOUT;
}

static int end_scan(Core *c, void *fd, struct storaged_error *err)
{
        (void) c, (void) err;
        return eventfd_write(*(int *) fd, 1);
}

static int run_aside(Job *j, void *fd, struct storaged_error *err)
{
        int r = job_in_io_thread(j, job_is_vital(j) ? end_scan : scan, fd, err);

        seen.n_runs += r == 0;
        return 0;
}

static void a_vital_background_task_does_not_wait_for_a_scan(void **state)
{
        static const BackgroundTask slow = { "doctor", .run = run_aside },
                                    vital = { "probe", .run = run_aside, .is_vital = true };
        AUTO(closep) int fd = eventfd(0, EFD_CLOEXEC);

        (void) state;
        assert_int_equal(guard_set(play->core.paths.cluster), 0);
        assert_int_equal(background_task_add(&play->core, &slow, "a", &fd), 0);
        assert_int_equal(background_task_add(&play->core, &vital, "b", &fd), 0);
        while (play->core.n_jobs > 0)
                assert_true(sd_event_run(play->core.event, UINT64_MAX) >= 0);
        assert_true(aside_end(&play->core));
        guard_end();
        assert_int_equal(seen.n_runs, 2);
}

static void a_reason_is_logged_once_while_it_lasts(void **state)
{
        static const struct {
                int result;
                const char *reason;
        } runs[] = { { -EIO, "a" }, { -EIO, "a" },       { -EIO, "b" },         { 0 },
                     { -EIO, "b" }, { -ECANCELED, "c" }, { BACKGROUND_E_AGAIN } };

        (void) state;
        log_set_max_level(LOG_WARNING);
        for (size_t i = 0; i < ELEMENTSOF(runs); i++) {
                seen.result = runs[i].result;
                seen.reason = runs[i].reason;
                background_task_begin(&play->core, &background_task);
                assert_int_equal(settle(), i + 1);
        }
        assert_string_equal(seen.log.data, "can't try it: a\ncan't try it: b\ncan't try it: b\n");
}

/* --- tests of background tasks with one instance for each object */

static void free_data(void *data)
{
        seen.n_freed++;
        free(data);
}

static const BackgroundTask each = { "try", .run = run, .free_data = free_data, .retry_first_usec = HOUR_USEC };

static void each_object_is_repeated_until_it_is_done(void **state)
{
        Core *c = &play->core;

        (void) state;
        seen.result = BACKGROUND_E_AGAIN;
        assert_int_equal(background_task_add(c, &each, "a", strdup("first")), 0);
        assert_int_equal(settle(), 1);
        assert_int_equal(background_task_add(c, &each, "b", strdup("second")), 0);
        assert_int_equal(hours_until_due(), 1);
        seen.result = 0;
        let_time_pass();
        assert_string_equal(play->calls.data, "try a: first\ntry b: second\ntry b: second\n");
        assert_true(background_task_has(c, &each, "a"));
        assert_false(background_task_has(c, &each, "b"));
        assert_int_equal(seen.n_freed, 1);
        end_daemon();
        assert_int_equal(seen.n_freed, 2);
        assert_int_equal(background_task_add(c, &each, "c", strdup("third")), -ECANCELED);
        assert_int_equal(seen.n_freed, 3);
}

/* --- tests that no task runs during shutdown or in a passive core */

static void nothing_runs_once_storaged_ends(void **state)
{
        (void) state;
        background_task_begin(&play->core, &background_task);
        end_daemon();
        background_task_schedule(&play->core, &background_task, 0);
        background_task_begin(&play->core, &background_task);
        assert_int_equal(settle(), 0);
        assert_true(LIST_EMPTY(&play->core.background_task_states));
}

static void nothing_runs_in_a_passive_core(void **state)
{
        (void) state;
        play->core.is_passive = true;
        background_task_schedule(&play->core, &background_task, 0);
        background_task_begin(&play->core, &background_task);
        assert_int_equal(settle(), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(only_its_own_events_wake_it),
                TEST(its_own_function_gets_each_event_once_instead),
                TEST(the_earliest_requested_time_wins),
                TEST(wakeups_during_a_run_lead_to_one_more),
                TEST(a_paced_background_task_rests_only_in_a_long_burst),
                TEST(a_delay_and_a_period),
                TEST(pauses_double_until_a_run_succeeds),
                TEST(a_job_that_is_refused_is_retried),
                TEST(a_vital_background_task_runs_at_the_limit_of_jobs),
                TEST(a_vital_background_task_does_not_wait_for_a_scan),
                TEST(a_reason_is_logged_once_while_it_lasts),
                TEST(each_object_is_repeated_until_it_is_done),
                TEST(nothing_runs_once_storaged_ends),
                TEST(nothing_runs_in_a_passive_core),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
