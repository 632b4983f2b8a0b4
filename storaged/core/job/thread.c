/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs a job's blocking work in a thread. The job always joins the thread, even when storaged shuts down, because the
 * thread uses data on the job's stack.
 */
#include "core/job/thread.h"

#include <errno.h>
#include <pthread.h>
#include <sys/eventfd.h>

#include "base/message.h"
#include "base/try.h"

typedef struct Thread {
        job_thread_fn run;
        void *data;
        atomic_bool is_ending;
        int done_fd, r;
        struct storaged_error err;
} Thread;

static void *thread_main(void *userdata)
{
        Thread *t = userdata;

        t->r = t->run(t->data, &t->is_ending, &t->err);
        (void) eventfd_write(t->done_fd, 1);
        return NULL;
}

static int on_done(sd_event_source *source, int fd, uint32_t events, void *call)
{
        (void) fd, (void) events;
        (void) sd_event_source_set_enabled(source, SD_EVENT_OFF);
        job_call_done(call, NULL, NULL);
        return 0;
}

static enum job_stop on_stop(void *data, bool is_end)
{
        Thread *t = data;

        t->is_ending = is_end;
        return is_end ? JOB_STOP_OVER : JOB_STOP_FOLLOW;
}

int job_thread(Job *j, const char *what, job_thread_fn run, void *data, struct storaged_error *err)
{
        AUTO(closep) int fd = -EBADF;
        AUTO(sd_event_source_disable_unrefp) sd_event_source *source = NULL;
        Thread t = { .run = run, .data = data, .err = STORAGED_ERROR_INIT };
        JobCall *call = job_call_new(j, err, "%s", what);
        pthread_t thread;
        int r;

        if (!call)
                return err->code;
        t.done_fd = fd = eventfd(0, EFD_CLOEXEC);
        r = fd < 0 ? -EMFILE : sd_event_add_io(job_get_core(j)->event, &source, fd, EPOLLIN, on_done, call);
        if (r >= 0)
                r = -pthread_create(&thread, NULL, thread_main, &t);
        if (r < 0) {
                job_call_fail(call, r, MSG(CANT_START_THREAD, "can't start a thread: %s"), strerror(-r));
                return job_call_wait(call, NULL, NULL, NULL, err);
        }
        r = job_call_wait(call, on_stop, &t, NULL, err);
        (void) pthread_join(thread, NULL);
        if (r >= 0 && t.r < 0)
                *err = t.err;
        if (r < 0)
                return r;
        return t.r;
}

typedef struct Program {
        ProcSpec spec;
        ProcResult *result;
} Program;

static int is_set(void *flag)
{
        return *(atomic_bool *) flag;
}

static int run_program(void *data, atomic_bool *is_ending, struct storaged_error *err)
{
        Program *p = data;

        p->spec.cancelled = is_set;
        p->spec.userdata = is_ending;
        return proc_run(&p->spec, p->result, err);
}

int job_run(Job *j, const char *const *argv, unsigned timeout_s, ProcResult *ret, struct storaged_error *err)
{
        AUTO(proc_result_deinit) ProcResult own = PROC_RESULT_INIT;
        Program p = { PROC_SPEC_INIT, ret ? ret : &own };
        char what[128];
        int r;

        p.spec.argv = argv;
        p.spec.deadline_ms = timeout_s * UINT64_C(1000);
        (void) snprintf(what, sizeof(what), "running %s", argv[0]);
        r = TRY(job_thread(j, what, run_program, &p, err));
        if (own.status != 0)
                return error_set(err, -EIO, MSG(FAILED_EXIT_STATUS, "%s failed with exit status %d: %s"), argv[0],
                                 own.status, own.last_error);
        return r;
}
