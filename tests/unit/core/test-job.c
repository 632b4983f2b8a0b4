/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests jobs: waiting for answers, running two parts of a job concurrently, and every way in which a job can end early.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>
#include <semaphore.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#if defined(__SANITIZE_ADDRESS__) || !defined(__OPTIMIZE__)
#define RUNNING_ON_VALGRIND 1 /* as under valgrind, gdb can't follow the fibers of a sanitized or unoptimized build */
#elif __has_include(<valgrind/valgrind.h>)
#include <valgrind/valgrind.h>
#else
#define RUNNING_ON_VALGRIND 0
#endif

#include "base/guard.h"
#include "base/proc.h"
#include "core/job/each.h"
#include "core/job/aside.h"
#include "core/job/fiber.h"
#include "tests/unit/core/play.h"
#include "tests/unit/core/task-log.h"

#define LONG_USEC (3600 * USEC_PER_SEC)

typedef int (*run_fn)(Job *j, void *data, json_object **ret, struct storaged_error *err);

/* What the jobs of a test have done. */
static struct {
        unsigned n_replies, n_freed, n_cleaned, n_undone;
        JobCall *call; /* the call that the test answers */
        sem_t thread;  /* blocks the work in the I/O thread until the test posts it */
} seen;

static unsigned fail_at; /* counts down to the mmap() that fails; 0 if none fails */

static bool is_out_of_memory(void)
{
        return fail_at > 0 && --fail_at == 0;
}

void *__real_mmap(void *at, size_t size, int protection, int flags, int fd, off_t offset);
void *__wrap_mmap(void *at, size_t size, int protection, int flags, int fd, off_t offset);
void *__wrap_mmap(void *at, size_t size, int protection, int flags, int fd, off_t offset)
{
        errno = ENOMEM;
        return is_out_of_memory() ? MAP_FAILED : __real_mmap(at, size, protection, flags, fd, offset);
}

static int setup(void **state)
{
        memset(&seen, 0, sizeof(seen));
        return sem_init(&seen.thread, 0, 0) < 0 ? -1 : play_setup(state);
}

static int teardown(void **state)
{
        Core *c = &play->core;

        c->is_stopping = true;
        (void) aside_end(c);
        jobs_end(c);
        assert_int_equal(c->n_jobs, 0);
        return play_teardown(state);
}

static void on_reply(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        seen.n_replies++;
        play_on_end(userdata, reply, err);
}

static void free_data(void *data)
{
        (void) data;
        seen.n_freed++;
}

static void begin(run_fn run, const char *lock, bool has_task)
{
        JobSpec spec = { .name = "try",
                         .id = "it",
                         .has_task = has_task,
                         .lock = lock,
                         .lock_wait_usec = LONG_USEC,
                         .run = run,
                         .free_data = free_data };

        job_begin(&play->core, &spec, on_reply, NULL);
}

static void loop_until(unsigned n_freed)
{
        uint64_t end = now_usec() + 30 * USEC_PER_SEC;

        while (seen.n_freed < n_freed && now_usec() < end)
                assert_true(sd_event_run(play->core.event, USEC_PER_SEC) >= 0);
        assert_int_equal(seen.n_freed, n_freed);
}

/* Runs the event loop until it is idle. */
static void loop_idle(void)
{
        while (sd_event_run(play->core.event, 20 * USEC_PER_MSEC) > 0)
                ;
}

static void stop(const char *upid)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        assert_int_equal(task_store_stop(play->core.tasks, upid, &err), 0);
}

/* Checks a member of the task's status as text. An absent member counts as "". */
static void assert_status(const char *key, const char *expected)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *status = NULL;
        json_object *value;

        assert_int_equal(task_store_status(play->core.tasks, play->upid, &status, &err), 0);
        value = json_get(status, key);
        assert_string_equal(value ? json_object_get_string(value) : "", expected);
}

static void cleaned(int *scope)
{
        (void) scope;
        seen.n_cleaned++;
}

/* --- the job functions that the tests run */

static int run_long(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(cleaned) int scope = 0;

        (void) data, (void) ret, (void) scope;
        return job_sleep(j, LONG_USEC, err);
}

static int part_short(Job *j, void *data, struct storaged_error *err)
{
        (void) data;
        return job_sleep(j, USEC_PER_MSEC, err);
}

static int part_long(Job *j, void *data, struct storaged_error *err)
{
        AUTO(cleaned) int scope = 0;

        (void) data, (void) scope;
        return job_sleep(j, LONG_USEC, err);
}

static int part_fails(Job *j, void *data, struct storaged_error *err)
{
        int r = job_sleep(j, USEC_PER_MSEC, err);

        (void) data;
        if (r < 0)
                return r;
        return error_set(err, -EIO, "this part is broken");
}

static int run_both(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        *ret = json_object_new_int(1);
        return job_both(j, part_short, part_short, data, err);
}

static int run_both_broken(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return job_both(j, part_long, part_fails, data, err);
}

static int run_both_long(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return job_both(j, part_long, part_long, data, err);
}

static int note_undone(Core *c, void *data, struct storaged_error *err)
{
        (void) c, (void) data, (void) err;
        seen.n_undone++;
        return 0;
}

/* An undo function that waits twice. During a shutdown of storaged, only the first wait is possible. */
static int undo(Job *j, void *data, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = job_sleep(j, LONG_USEC, err);

        job_undo(j);
        (void) job_in_io_thread(j, note_undone, data, &why);
        if (job_sleep(j, USEC_PER_MSEC, &why) >= 0)
                seen.n_undone++;
        return r;
}

static int run_undoing(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return undo(j, data, err);
}

static int run_part_undoing(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return job_both(j, undo, part_fails, data, err);
}

static int run_asking(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        seen.call = job_call_new(j, err, "asking");
        return seen.call ? job_call_wait(seen.call, NULL, NULL, ret, err) : err->code;
}

static int run_changing(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        seen.call = job_call_new(j, err, "changing");
        return seen.call ? job_call_wait(seen.call, job_stop_at_end, NULL, ret, err) : err->code;
}

static int wait_in_thread(Core *c, void *data, struct storaged_error *err)
{
        (void) c, (void) data;
        while (sem_wait(&seen.thread) < 0)
                ;
        return error_set(err, -EIO, "the thread says so");
}

static int run_in_thread(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return job_in_io_thread(j, wait_in_thread, data, err);
}

/* --- tests of running, queueing and stopping jobs */

static void two_at_a_time(void **state)
{
        (void) state;
        begin(run_both, NULL, false);
        assert_int_equal(seen.n_replies, 0); /* no reply comes before job_begin() returns */
        loop_until(1);
        assert_int_equal(play->code, 0);
        begin(run_both_broken, NULL, false);
        loop_until(2);
        assert_int_equal(play->code, -EIO);
        assert_string_equal(play->text, "this part is broken");
        assert_int_equal(seen.n_cleaned, 1);
}

typedef struct Crowd {
        size_t n_inside, n_most, broken;
        unsigned visits[7];
} Crowd;

static int visit(Job *j, size_t i, void *data, struct storaged_error *err)
{
        Crowd *k = data;
        int r;

        if (++k->n_inside > k->n_most)
                k->n_most = k->n_inside;
        k->visits[i]++;
        if (i == k->broken)
                r = part_fails(j, NULL, err);
        else
                r = (k->broken < 7 ? part_long : part_short)(j, NULL, err);
        k->n_inside--;
        return r;
}

static Crowd crowd;

static int run_each(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data, (void) ret;
        return job_each(j, 7, 3, visit, &crowd, err);
}

static void each_item_once_and_a_few_at_a_time(void **state)
{
        (void) state;
        crowd = (Crowd) { .broken = 7 };
        begin(run_each, NULL, false);
        loop_until(1);
        assert_int_equal(play->code, 0);
        assert_int_equal(crowd.n_most, 3);
        for (size_t i = 0; i < 7; i++)
                assert_int_equal(crowd.visits[i], 1);
        crowd = (Crowd) { .broken = 2 };
        begin(run_each, NULL, false);
        loop_until(2);
        assert_string_equal(play->text, "this part is broken");
        assert_int_equal(crowd.n_inside, 0);
        assert_int_equal(crowd.visits[3], 0);
}

static void cancelled_part_undoes(void **state)
{
        (void) state;
        begin(run_part_undoing, NULL, false);
        loop_until(1);
        assert_string_equal(play->text, "this part is broken");
        assert_int_equal(seen.n_undone, 2);
}

static void stopped_task(void **state)
{
        (void) state;
        begin(run_undoing, "some-lock", true);
        assert_int_equal(seen.n_replies, 1);
        loop_idle();
        assert_status("step", "waiting for 3600.0 s");
        stop(play->upid);
        loop_until(1);
        assert_int_equal(seen.n_undone, 2);
        assert_status("exitstatus", "received interrupt");
        assert_status("step", "");
}

static void stopped_before_it_runs(void **state)
{
        (void) state;
        begin(run_long, "some-lock", true);
        stop(play->upid);
        loop_until(1);
        assert_status("exitstatus", "received interrupt");
        assert_int_equal(seen.n_cleaned, 0);
}

static void queue_for_a_lock(void **state)
{
        char first[256], second[256];

        (void) state;
        begin(run_long, "some-lock", true);
        (void) snprintf(first, sizeof(first), "%s", play->upid);
        begin(run_long, "some-lock", true);
        (void) snprintf(second, sizeof(second), "%s", play->upid);
        begin(run_both, "some-lock", true);
        loop_idle();
        assert_status("step", "waiting for lock 'some-lock'");
        stop(second); /* the stop removes the second job from the queue */
        loop_until(1);
        stop(first);
        loop_until(3);
        assert_status("exitstatus", "OK");
}

static void answers(void **state)
{
        static const struct {
                const char *body;
                int code;
        } rows[] = { { "{\"a\":1}", 0 }, { "", 0 }, { "{\"a\":", -EPROTO } };

        (void) state;
        for (unsigned i = 0; i < 3; i++) {
                begin(run_asking, NULL, false);
                loop_idle();
                job_call_on_body(seen.call, rows[i].body, strlen(rows[i].body), NULL);
                loop_until(i + 1);
                assert_int_equal(play->code, rows[i].code);
        }
        begin(run_asking, NULL, false);
        loop_idle();
        job_call_fail(seen.call, -EIO, "no %s", "answer");
        loop_until(4);
        assert_string_equal(play->text, "no answer");
        begin(run_asking, NULL, false);
        loop_idle();
        job_call_on_reply(seen.call, &(Reply) { .raw = "[2]", .raw_len = 3 }, NULL);
        loop_until(5);
        assert_string_equal(json_text(play->result), "[2]");
}

static void late_answer(void **state)
{
        (void) state;
        begin(run_asking, NULL, true);
        loop_idle();
        stop(play->upid);
        loop_until(1);
        job_call_on_log(seen.call, LOG_INFO, "late");
        job_call_on_progress(seen.call, 1, 2);
        job_call_done(seen.call, NULL, NULL); /* frees the call, which valgrind and ASan check */
}

/* A stopped task still waits for a change that is in progress. */
static void change_is_followed(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *lines = NULL;
        uint64_t n;

        (void) state;
        begin(run_changing, NULL, true);
        loop_idle();
        stop(play->upid);
        loop_idle();
        assert_status("status", "running");
        job_call_on_log(seen.call, LOG_INFO, "half of it");
        job_call_on_log(seen.call, LOG_DEBUG, "a detail");
        job_call_on_progress(seen.call, 1, 2);
        assert_status("progress", "{ \"done\": 1, \"total\": 2 }");
        job_call_done(seen.call, NULL, NULL);
        loop_until(1);
        assert_status("exitstatus", "OK");
        assert_int_equal(read_task_log(play->core.tasks, play->upid, 0, 0, &lines, &n, &err), 0);
        assert_non_null(strstr(json_text(lines), "half of it"));
        assert_null(strstr(json_text(lines), "a detail"));
}

static int run_with_long_step(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        char name[301] = "";

        (void) data;
        for (int i = 0; i < 100; i++)
                memcpy(name + 3 * i, "\xe2\x82\xac", 4);
        seen.call = job_call_new(j, err, "%s", name);
        return seen.call ? job_call_wait(seen.call, NULL, NULL, ret, err) : err->code;
}

static void long_step_stays_utf8(void **state)
{
        AUTO_JSON *rows = NULL;
        const char *step;

        (void) state;
        begin(run_with_long_step, NULL, false);
        loop_idle();
        rows = jobs_to_json(&play->core);
        step = json_get_string(json_object_array_get_idx(rows, 0), "step");
        assert_true(strlen(step) > 100 && json_is_utf8(step, strlen(step)));
        job_call_done(seen.call, NULL, NULL);
        loop_until(1);
}

/* The event loop goes on while the cluster file system keeps a job waiting, and the job can't be stopped there. */
static void work_in_a_thread(void **state)
{
        (void) state;
        assert_int_equal(guard_set(play->core.paths.cluster), 0);
        begin(run_in_thread, NULL, true);
        loop_idle();
        stop(play->upid);
        loop_idle();
        assert_status("status", "running");
        assert_status("step", "accessing the cluster directory");
        begin(run_both, NULL, false);
        loop_until(1);
        assert_int_equal(sem_post(&seen.thread), 0);
        loop_until(2);
        assert_status("exitstatus", "the thread says so");
        guard_end();
}

static void end_of_storaged(void **state)
{
        Core *c = &play->core;

        (void) state;
        for (int i = 0; i < 3; i++) {
                begin(run_long, NULL, false);
                begin(run_long, "some-lock", false);
                begin(run_both_long, NULL, false);
                begin(run_undoing, NULL, false);
        }
        loop_idle();
        assert_int_equal(seen.n_replies, 0);
        begin(run_long, NULL, false); /* this job has not started when storaged stops */
        c->is_stopping = true;
        jobs_end(c);
        assert_int_equal(seen.n_replies, 13);
        assert_int_equal(seen.n_freed, 13);
        assert_int_equal(play->code, -ECANCELED);
        assert_int_equal(seen.n_cleaned, 3 + 1 + 6 + 1);
        assert_int_equal(seen.n_undone, 3);
        begin(run_long, NULL, false);
        assert_int_equal(seen.n_replies, 14);
        assert_int_equal(play->code, -ECANCELED);
}

static void too_many(void **state)
{
        AUTO_JSON *rows = NULL;

        (void) state;
        for (unsigned i = 0; i < JOBS_MAX; i++)
                begin(run_long, NULL, false);
        assert_int_equal(seen.n_replies, 0);
        begin(run_long, NULL, true);
        assert_int_equal(seen.n_replies, 1);
        assert_int_equal(play->code, -EAGAIN);
        loop_idle();
        rows = jobs_to_json(&play->core);
        assert_int_equal(json_object_array_length(rows), JOBS_MAX);
        assert_string_equal(json_get_string(json_object_array_get_idx(rows, 0), "name"), "try it");
}

/* Fails the mmap() of each of a job's stacks in turn. The job must reply exactly once, and leak nothing. */
static void out_of_memory(void **state)
{
        unsigned n_failed = 0;

        (void) state;
        for (unsigned i = 1;; i++) {
                bool was_failed;

                for (unsigned k = 0; k < FIBER_SPARES_MAX; k++) /* these take the stacks that ended jobs have left */
                        begin(run_long, NULL, false);
                fail_at = i;
                begin(run_both, "some-lock", false);
                loop_until(i);
                was_failed = fail_at == 0;
                fail_at = 0;
                assert_int_equal(seen.n_replies, i);
                assert_int_equal(play->core.n_jobs, i * FIBER_SPARES_MAX);
                if (!was_failed)
                        break;
                n_failed += play->code == -ENOMEM;
        }
        assert_int_equal(play->code, 0);
        assert_true(n_failed >= 3); /* the stacks of the job and of its two parts */
}

/* --- testing that tools/gdb-fibers.py shows the waiting jobs */

static void run_gdb(const char *const *argv, const char *what)
{
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        struct storaged_error err = STORAGED_ERROR_INIT;
        ProcSpec spec = PROC_SPEC_INIT;

        spec.argv = argv;
        spec.deadline_ms = 120000;
        if (proc_run(&spec, &result, &err) < 0)
                fail_msg("%s", err.text);
        if (strstr(result.last_error, "not permitted"))
                skip();
        for (const char *const *w = (const char *const[]) { "try it: waiting for lock 'other'", "job_lock (",
                                                            "try it (a part): waiting for", "part_long (", NULL };
             *w; w++)
                if (!result.out || !strstr(result.out, *w))
                        fail_msg("%s: gdb does not show '%s': %s %s", what, *w, result.out, result.last_error);
}

static void gdb_shows_waiting_jobs(void **state)
{
        const char *script = "tools/gdb-fibers.py";
        char pid[16], program[4096] = "", core[SCRATCH_MAX + 8], dump[SCRATCH_MAX + 40];

        (void) state;
        if (access("/usr/bin/gdb", X_OK) < 0 || RUNNING_ON_VALGRIND)
                skip();
        (void) prctl(PR_SET_PTRACER, PR_SET_PTRACER_ANY, 0, 0, 0);
        begin(run_both_long, "other", false);
        begin(run_long, "other", false);
        loop_idle();
        (void) snprintf(pid, sizeof(pid), "%d", getpid());
        (void) snprintf(core, sizeof(core), "%s/core", play->root);
        (void) snprintf(dump, sizeof(dump), "generate-core-file %s", core);
        assert_true(readlink("/proc/self/exe", program, sizeof(program) - 1) > 0);
        run_gdb((const char *const[]) { "gdb", "-nx", "-batch", "-p", pid, "-x", script, "-ex", "fibers bt", "-ex",
                                        dump, NULL },
                "running process");
        run_gdb((const char *const[]) { "gdb", "-nx", "-batch", program, core, "-x", script, "-ex", "fibers bt", NULL },
                "core file");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(two_at_a_time, setup, teardown),
                cmocka_unit_test_setup_teardown(each_item_once_and_a_few_at_a_time, setup, teardown),
                cmocka_unit_test_setup_teardown(cancelled_part_undoes, setup, teardown),
                cmocka_unit_test_setup_teardown(stopped_task, setup, teardown),
                cmocka_unit_test_setup_teardown(stopped_before_it_runs, setup, teardown),
                cmocka_unit_test_setup_teardown(queue_for_a_lock, setup, teardown),
                cmocka_unit_test_setup_teardown(answers, setup, teardown),
                cmocka_unit_test_setup_teardown(late_answer, setup, teardown),
                cmocka_unit_test_setup_teardown(change_is_followed, setup, teardown),
                cmocka_unit_test_setup_teardown(long_step_stays_utf8, setup, teardown),
                cmocka_unit_test_setup_teardown(end_of_storaged, setup, teardown),
                cmocka_unit_test_setup_teardown(too_many, setup, teardown),
                cmocka_unit_test_setup_teardown(out_of_memory, setup, teardown),
                cmocka_unit_test_setup_teardown(gdb_shows_waiting_jobs, setup, teardown),
                /* This test must run last, because it leaves the I/O timeout set. */
                cmocka_unit_test_setup_teardown(work_in_a_thread, setup, teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
