/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Each call gets a process of its own, so a guest that hangs delays no other. An idle one is kept for the next call. */
#include "core/guest/agent.h"

#include "base/clock.h"
#include "wire/json.h"

#define TIMEOUT_USEC (90 * USEC_PER_SEC) /* longer than the agents' own timeouts */
#define IDLE_USEC (3 * USEC_PER_SEC)

typedef struct Agent {
        WorkerPool *pool;
        Worker *spare;
        sd_event_source *idle_timer;
} Agent;

struct GuestAgents {
        Agent of[AGENT_MAX];
};

static const char *const programs[AGENT_MAX] = { "storaged-guest", "storaged-libvirt" };

static int on_idle(sd_event_source *source, uint64_t usec, void *userdata)
{
        Agent *a = userdata;

        (void) source, (void) usec;
        a->spare = worker_free(a->spare);
        return 0;
}

static void on_gone(void *userdata, Worker *w, const struct storaged_error *why)
{
        Agent *a = userdata;

        (void) why;
        if (a->spare == w)
                a->spare = worker_free(w);
}

static int open_pool(Core *c, Agent *a, const char *name, struct storaged_error *err)
{
        static const WorkerLimits limits = { .max_workers = 128, .max_abandoned = 32 };
        AUTO(freep) char *program = core_locate_file(c, name);
        int r = program ? 0 : -ENOMEM;

        if (r >= 0 && access(program, X_OK) < 0)
                return error_set(err, -ENOPKG, "%s is not installed", name);
        if (r >= 0 && !a->idle_timer)
                r = sd_event_add_time(c->event, &a->idle_timer, CLOCK_MONOTONIC, UINT64_MAX, 0, on_idle, a);
        if (r >= 0)
                r = worker_pool_new(&a->pool, c->event, program, &limits);
        return r < 0 ? error_set(err, r, "can't start %s: %s", name, strerror(-r)) : 0;
}

static int take_worker(Core *c, enum guest_agent agent, Worker **ret, struct storaged_error *err)
{
        WorkerSpec spec = { .plugin_path = programs[agent], .label = programs[agent], .gone = on_gone };
        Agent *a;
        int r;

        if (!c->agents)
                c->agents = calloc(1, sizeof(*c->agents));
        if (!c->agents)
                return error_set(err, -ENOMEM, "out of memory");
        spec.userdata = a = &c->agents->of[agent];
        if (a->spare) {
                *ret = TAKE(a->spare);
                return 0;
        }
        r = a->pool ? 0 : open_pool(c, a, programs[agent], err);
        return r < 0 ? r : worker_new(a->pool, &spec, ret, err);
}

void guest_agents_end(Core *c)
{
        for (size_t i = 0; c->agents && i < AGENT_MAX; i++) {
                (void) sd_event_source_disable_unref(c->agents->of[i].idle_timer);
                (void) worker_free(c->agents->of[i].spare);
                (void) worker_pool_free(c->agents->of[i].pool);
        }
        free(TAKE(c->agents));
}

static enum job_stop stop_call(void *data, bool is_end)
{
        Worker **w = data;

        if (!is_end)
                return JOB_STOP_FOLLOW;
        *w = worker_free(*w);
        return JOB_STOP_OVER;
}

static int call(Job *j, Worker **w, uint64_t timeout_usec, const char *op, json_object *guest, json_object *args,
                json_object **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *all = json_object_new_object();
        const char *id = json_get_string(guest, "id");
        WorkerCall request = {
                .op = op, .args = all, .fd = -1, .timeout_usec = timeout_usec, .done = job_call_on_body
        };
        int r;

        if (json_add_string(all, "root", job_get_core(j)->paths.root) < 0 ||
            json_add(all, "guest", json_object_get(guest)) < 0 || json_add(all, "args", json_object_get(args)) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        request.userdata =
                id ? job_call_new(j, err, "asking guest %s", id) : job_call_new(j, err, "looking for guests");
        if (!request.userdata)
                return err->code;
        if (worker_call(*w, &request, &why) < 0)
                job_call_done(request.userdata, NULL, &why);
        r = job_call_wait(request.userdata, stop_call, w, ret, &why);
        if (*w && !worker_is_idle(*w))
                *w = worker_free(*w);
        if (r >= 0)
                return 0;
        return id ? error_set(err, r, "guest %s: %s", id, why.text) : error_set(err, r, "%s", why.text);
}

static int call_any(Job *j, enum guest_agent agent, uint64_t timeout_usec, const char *op, json_object *guest,
                    json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO(worker_freep) Worker *w = NULL;
        int r = take_worker(job_get_core(j), agent, &w, err);
        Agent *a;

        if (r < 0)
                return r;
        r = call(j, &w, timeout_usec, op, guest, args, ret, err);
        a = &job_get_core(j)->agents->of[agent];
        if (w && !a->spare) {
                a->spare = TAKE(w);
                (void) sd_event_source_set_time_relative(a->idle_timer, IDLE_USEC);
                (void) sd_event_source_set_enabled(a->idle_timer, SD_EVENT_ONESHOT);
        }
        return r;
}

int job_agent(Job *j, enum guest_agent agent, const char *op, json_object *guest, json_object *args, json_object **ret,
              struct storaged_error *err)
{
        return call_any(j, agent, TIMEOUT_USEC, op, guest, args, ret, err);
}

int job_agent_within(Job *j, uint64_t timeout_usec, const char *op, json_object *args, json_object **ret,
                     struct storaged_error *err)
{
        return call_any(j, AGENT_QEMU, timeout_usec, op, NULL, args, ret, err);
}

int job_qmp(Job *j, QmpHold *hold, json_object *guest, const char *command, json_object *args, json_object **ret,
            struct storaged_error *err)
{
        AUTO_JSON *request = json_object_new_object();
        int r;

        if (json_add_string(request, "command", command) < 0 || json_add_bool01(request, "hold", hold) < 0 ||
            json_add(request, "arguments", json_object_get(args)) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        if (!hold)
                return job_agent(j, AGENT_QEMU, "qmp", guest, request, ret, err);
        r = hold->worker ? 0 : take_worker(job_get_core(j), AGENT_QEMU, &hold->worker, err);
        return r < 0 ? r : call(j, &hold->worker, TIMEOUT_USEC, "qmp", guest, request, ret, err);
}

void qmp_hold_deinit(QmpHold *h)
{
        h->worker = worker_free(h->worker);
}
