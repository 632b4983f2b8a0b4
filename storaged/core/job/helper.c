/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Each helper process has one owner at a time: the running call, a caller that keeps it between calls, or the Helper,
 * which keeps the idle processes.
 */
#include "core/job/helper.h"

#include "base/clock.h"
#include "base/fs.h"
#include "base/message.h"
#include "base/timer.h"
#include "base/try.h"
#include "wire/error-objects.h"
#include "wire/json.h"

/* Longer arguments, such as the definition of a large guest, are passed in a file. */
#define INLINE_ARGS_MAX (64u << 10)

int helper_init(Helper *h, sd_event *event, const char *program, const WorkerLimits *limits, uint64_t idle_usec)
{
        h->idle_usec = idle_usec;
        return worker_pool_new(&h->pool, event, program, limits);
}

static void end_spare(Helper *h, size_t index)
{
        Worker *w = h->spares[index].worker;

        h->n_spares--;
        memmove(h->spares + index, h->spares + index + 1, (h->n_spares - index) * sizeof(SpareProcess));
        (void) worker_free(w);
}

void helper_deinit(Helper *h)
{
        h->idle_timer = sd_event_source_disable_unref(h->idle_timer);
        while (h->n_spares > 0)
                end_spare(h, 0);
        h->pool = worker_pool_free(h->pool);
}

static int on_idle(sd_event_source *source, uint64_t usec, void *userdata)
{
        const uint64_t now = now_usec();
        Helper *h = userdata;

        (void) usec;
        while (h->n_spares > 0 && h->spares[0].end_usec <= now)
                end_spare(h, 0);
        if (h->n_spares > 0)
                timer_arm(sd_event_source_get_event(source), &h->idle_timer, h->spares[0].end_usec - now, on_idle, h);
        return 0;
}

static void on_gone(void *userdata, Worker *w, const struct storaged_error *why)
{
        Helper *h = userdata;

        (void) why;
        for (size_t i = h->n_spares; i-- > 0;)
                if (h->spares[i].worker == w)
                        end_spare(h, i);
}

static int take_process(Helper *h, const HelperCall *call, Worker **ret, struct storaged_error *err)
{
        const WorkerSpec spec = { .plugin_path = call->label,
                                  .label = call->label,
                                  .is_essential = call->is_essential,
                                  .gone = on_gone,
                                  .userdata = h };

        if (h->n_spares == 0 || call->needs_new_process)
                return worker_new(h->pool, &spec, ret, err);
        *ret = h->spares[--h->n_spares].worker; /* the last one, so that those end which are not needed */
        return 0;
}

static enum job_stop kill_process(void *data, bool is_end)
{
        Worker **w = data;

        (void) is_end;
        *w = worker_free(*w);
        return JOB_STOP_OVER;
}

static enum job_stop kill_at_end(void *data, bool is_end)
{
        return is_end ? kill_process(data, is_end) : JOB_STOP_FOLLOW;
}

/* Sends the call to the process and waits. Afterwards *w is NULL, or ready for another call. */
static int ask(Job *j, Worker **w, const HelperCall *call, json_object **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *text = call->args ? json_text(call->args) : NULL;
        const char *args = text ?: "";
        const bool is_long = strlen(args) > INLINE_ARGS_MAX;
        AUTO(closep) int file = is_long ? fs_open_memory(args, strlen(args)) : -EBADF;
        WorkerCall request = { .op = call->op,
                               .args = is_long ? NULL : call->args,
                               .fd = file,
                               .timeout_usec = call->timeout_usec,
                               .done = job_call_on_body };
        int r;

        if (is_long && file < 0)
                return error_set(err, file, "%s: " MSG(CANNOT_CALL, "can't call '%s': %s"), call->label, call->op,
                                 strerror(-file));
        request.userdata = job_call_new(j, err, "%s", call->step);
        if (!request.userdata)
                return err->code;
        if (worker_call(*w, &request, &why) < 0)
                job_call_done(request.userdata, NULL, &why);
        r = job_call_wait(request.userdata, call->is_stoppable ? kill_process : kill_at_end, w, ret, &why);
        if (*w && !worker_is_idle(*w))
                *w = worker_free(*w);
        if (r >= 0)
                return 0;
        if (call->subject)
                return error_quote(err, r, &why, "%s: %s", call->subject, why.text);
        *err = why;
        return r;
}

int job_helper_call(Job *j, Helper *h, const HelperCall *call, json_object **ret, struct storaged_error *err)
{
        AUTO(worker_freep) Worker *own = NULL;
        Worker **w = call->hold ?: &own;
        int r;

        if (!*w)
                TRY(take_process(h, call, w, err));
        r = ask(j, w, call, ret, err);
        if (own && !call->needs_new_process && h->n_spares < HELPER_SPARES_MAX) {
                h->spares[h->n_spares++] = (SpareProcess) { TAKE(own), now_usec() + h->idle_usec };
                timer_arm(job_get_core(j)->event, &h->idle_timer, h->idle_usec, on_idle, h);
        }
        return r;
}
