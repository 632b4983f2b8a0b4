/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/nodes/guard-client.h"

#include <sys/inotify.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/try.h"
#include "wire/error-objects.h"
#include "wire/protocol/frame.h"

#define ANSWER_USEC (3 * USEC_PER_SEC)
/* How long a call is retried while the guard restarts, or waits for its first quorum check. */
#define PATIENCE_USEC (3 * USEC_PER_SEC)
#define RETRY_USEC (40 * USEC_PER_MSEC)

typedef struct Watch {
        Core *core;
        const BackgroundTask *background_task;
} Watch;

typedef struct Exchange {
        JobCall *call;
        sd_event_source *io, *timer;
} Exchange;

static int on_change(sd_event_source *source, const struct inotify_event *event, void *userdata)
{
        const Watch *w = userdata;

        (void) source;
        if (event->len == 0 || str_eq(event->name, basename(GUARD_STATE)))
                background_task_schedule(w->core, w->background_task, 0);
        return 0;
}

int guard_watch(Core *c, const BackgroundTask *d, sd_event_source **ret, struct storaged_error *err)
{
        AUTO(freep) Watch *w = xcalloc(1, sizeof(*w));
        AUTO(freep) char *path = xasprintf("%s" GUARD_DIRECTORY, c->paths.root);
        int r;

        *w = (Watch) { c, d };
        r = fs_mkdir_p(path, 0700);
        if (r >= 0)
                r = sd_event_add_inotify(c->event, ret, path, IN_MOVED_TO, on_change, w);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_WATCH, "can't watch %s: %s"), path, strerror(-r));
        (void) TAKE(w);
        return sd_event_source_set_destroy_callback(*ret, free) < 0 ? -EINVAL : 0;
}

static enum job_stop end_exchange(void *data, bool is_end)
{
        Exchange *x = data;

        if (!is_end)
                return JOB_STOP_FOLLOW;
        x->io = sd_event_source_disable_unref(x->io);
        x->timer = sd_event_source_disable_unref(x->timer);
        return JOB_STOP_OVER;
}

static int on_answer(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
        AUTO(closep) int passed = -EBADF;
        AUTO_JSON *answer = NULL;
        Exchange *x = userdata;
        uint8_t type = 0;
        int r = guard_receive(fd, &type, &answer, &passed);

        (void) source, (void) events;
        if (r == -EAGAIN)
                return 0;
        (void) end_exchange(x, true);
        if (r < 0)
                job_call_fail(x->call, -ENOTCONN,
                              MSG(GUARD_ENDED_WITHOUT_ANSWER, "storaged-guard has ended without an answer"));
        else if (type == FRAME_REPLY)
                job_call_done(x->call, answer, NULL);
        else
                job_call_fail(x->call, (int) json_get_int(answer, "code", -EPROTO), "%s",
                              json_get_string(answer, "text")
                                      ?: MSG(STORAGED_GUARD_HAS_REFUSED, "storaged-guard has refused"));
        return 0;
}

static int on_silence(sd_event_source *source, uint64_t usec, void *userdata)
{
        Exchange *x = userdata;

        (void) source, (void) usec;
        (void) end_exchange(x, true);
        job_call_fail(x->call, -ETIMEDOUT, MSG(STORAGED_GUARD_NOT_ANSWER, "storaged-guard does not answer"));
        return 0;
}

static int call_once(Job *j, const GuardRequest *q, int passed, json_object **ret, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO(closep) int fd = guard_socket_open(c->paths.root, false);
        AUTO_JSON *body = json_struct_new(guard_request_fields, q);
        const char *text = body ? json_text(body) : NULL;
        int r = fd;
        Exchange x = { 0 };

        if (!text)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (r >= 0)
                r = frame_send(fd, FRAME_CALL, 1, text, strlen(text), passed);
        if (r < 0)
                return error_set(err, -ENOTCONN,
                                 MSG(CANNOT_REACH_STORAGED_GUARD,
                                     "can't reach storaged-guard: %s; start storaged-guard.service"),
                                 strerror(-r));
        x.call = job_call_new(j, err, "asking storaged-guard");
        if (!x.call)
                return err->code;
        r = sd_event_add_io(c->event, &x.io, fd, EPOLLIN, on_answer, &x);
        if (r >= 0)
                r = sd_event_add_time_relative(c->event, &x.timer, CLOCK_MONOTONIC, ANSWER_USEC, 0, on_silence, &x);
        if (r >= 0) /* lower the timer's priority, so that a pending answer wins if storaged itself has stalled */
                r = sd_event_source_set_priority(x.timer, SD_EVENT_PRIORITY_NORMAL + 1);
        if (r < 0)
                job_call_fail(x.call, r, MSG(CANNOT_WAIT_STORAGED_GUARD, "can't wait for storaged-guard: %s"),
                              strerror(-r));
        r = job_call_wait(x.call, end_exchange, &x, ret, err);
        (void) end_exchange(&x, true);
        return r;
}

int job_guard_call(Job *j, const GuardRequest *q, int fd, json_object **ret, struct storaged_error *err)
{
        for (uint64_t end_usec = now_usec() + PATIENCE_USEC;;) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                int r = call_once(j, q, fd, ret, &why);
                const bool is_transient = r == -ENOTCONN || r == -EAGAIN;

                if (r >= 0)
                        return 0;
                if (!is_transient || q->op == GUARD_OP_PING || now_usec() >= end_usec)
                        return error_quote(err, r, &why, "%s", why.text);
                TRY(job_sleep(j, RETRY_USEC, err));
        }
}

int job_guard_set_fenceable(Job *j, bool can_be_fenced, struct storaged_error *err)
{
        return job_guard_call(j, &(GuardRequest) { .op = GUARD_OP_SET_FENCEABLE, .can_be_fenced = can_be_fenced },
                              -EBADF, NULL, err);
}

int job_guard_resume(Job *j, uint64_t asked_usec, struct storaged_error *err)
{
        return job_guard_call(j, &(GuardRequest) { .op = GUARD_OP_RESUME, .asked_usec = asked_usec }, -EBADF, NULL,
                              err);
}

int job_guard_condemn(Job *j, struct storaged_error *err)
{
        return job_guard_call(j, &(GuardRequest) { .op = GUARD_OP_CONDEMN }, -EBADF, NULL, err);
}

int job_guard_admit(Job *j, const char *id, const char *cgroup, uint64_t asked_usec, struct storaged_error *err)
{
        const GuardGuest guest = { .id = (char *) id, .cgroup = (char *) cgroup };

        return job_guard_call(j, &(GuardRequest) { .op = GUARD_OP_ADMIT, .asked_usec = asked_usec, .guest = guest },
                              -EBADF, NULL, err);
}

int job_guard_name(Job *j, const char *id, pid_t pid, const char *cgroup, struct storaged_error *err)
{
        const GuardGuest guest = { .id = (char *) id, .pid = pid, .cgroup = (char *) cgroup };

        return job_guard_call(j, &(GuardRequest) { .op = GUARD_OP_NAME, .guest = guest }, -EBADF, NULL, err);
}

int job_guard_forget(Job *j, const char *id, struct storaged_error *err)
{
        return job_guard_call(j, &(GuardRequest) { .op = GUARD_OP_FORGET, .guest.id = (char *) id }, -EBADF, NULL, err);
}
