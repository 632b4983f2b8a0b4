/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calls the helper programs that talk to guests. Each call gets its own process, so a hung guest does not delay calls
 * to other guests.
 */
#include "modules/guest/agent.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/macro.h"
#include "base/try.h"
#include "core/job/helper.h"
#include "modules/guest/module-state.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json.h"

#define TIMEOUT_USEC (90 * USEC_PER_SEC) /* longer than the helper programs' own timeouts */
#define IDLE_USEC (3 * USEC_PER_SEC)
/* Windows prepares a freeze without a time limit, and hooks in a guest may dump a database. */
#define FREEZE_TIMEOUT_USEC (900 * USEC_PER_SEC)

struct GuestAgents {
        Helper of[AGENT_MAX];
};

static const char *const programs[AGENT_MAX] = { "storaged-guest", "storaged-libvirt" };

static int open_agent(Core *c, enum guest_agent agent, struct storaged_error *err)
{
        static const WorkerLimits limits = { .max_workers = 128, .max_abandoned = 32 };
        AUTO(freep) char *program = NULL;
        int r;

        guest_module_state(c)->agents =
                guest_module_state(c)->agents ?: xcalloc(1, sizeof(*guest_module_state(c)->agents));
        if (!guest_module_state(c)->agents)
                return error_oom(err);
        if (guest_module_state(c)->agents->of[agent].pool)
                return 0;
        program = core_locate_file(c, programs[agent]);
        if (program && access(program, X_OK) < 0)
                return error_set(err, -ENOPKG, MSG(NOT_INSTALLED, "%s is not installed"), programs[agent]);
        r = program ? helper_init(&guest_module_state(c)->agents->of[agent], c->event, program, &limits, IDLE_USEC)
                    : -ENOMEM;
        return r < 0 ? error_set(err, r, MSG(CANNOT_START, "can't start %s: %s"), programs[agent], strerror(-r)) : 0;
}

void guest_agents_end(Core *c)
{
        for (size_t i = 0; guest_module_state(c)->agents && i < AGENT_MAX; i++)
                helper_deinit(&guest_module_state(c)->agents->of[i]);
        free(TAKE(guest_module_state(c)->agents));
}

/*
 * Adds the guest's description to a call to a helper program. Its disk references are left out, because they may be
 * many, and the helpers can find them out themselves.
 */
static void add_guest(json_object *call, const Guest *guest)
{
        Guest bare = *guest;

        bare.disk_refs.n = 0;
        JSON_SET(call, J_VALUE("guest", json_checked(guest_to_json(&bare))));
}

/* Tells whether an operation only reads. A stopped job does not wait for such a call, as libvirtd may hang. */
static bool only_reads(enum guest_agent agent, const char *op)
{
        static const char *const ops[] = { "domain-get", "describe", "backup-describe", "read-firmware",
                                           "fit",        "chain",    "agent-mounts" };

        for (size_t i = 0; i < ELEMENTSOF(ops); i++)
                if (str_eq(op, ops[i]))
                        return agent == AGENT_LIBVIRT;
        return agent == AGENT_LIBVIRT && str_skip(op, "domain-read");
}

/*
 * Sends a call to the helper program `agent`, and waits for the answer. `call` gives the operation, its arguments and
 * its timeout.
 */
static int call_agent(Job *j, enum guest_agent agent, const Guest *guest, HelperCall call, json_object **ret,
                      struct storaged_error *err)
{
        AUTO_JSON *all = json_empty_object();
        AUTO(freep) char *subject = NULL, *step = NULL;
        const char *id = guest ? guest->id : NULL;
        Core *c = job_get_core(j);

        TRY(open_agent(c, agent, err));
        JSON_SET(all, J_STRING("root", c->paths.root));
        if (guest)
                add_guest(all, guest);
        JSON_SET(all, J_VALUE("args", json_object_get(call.args)));
        if (id) {
                subject = xasprintf("guest %s", id);
                step = xasprintf("asking %s", subject);
        }
        call.label = programs[agent];
        call.step = step ?: "looking for guests";
        call.subject = subject;
        call.args = all;
        /* After a freeze that was given up, its caller repeats the thaw until the agent answers. */
        call.is_stoppable = only_reads(agent, call.op) || str_eq(call.op, "agent-freeze");
        return job_helper_call(j, &guest_module_state(c)->agents->of[agent], &call, ret, err);
}

int job_agent(Job *j, enum guest_agent agent, const char *op, const Guest *guest, json_object *args, json_object **ret,
              struct storaged_error *err)
{
        return call_agent(j, agent, guest, (HelperCall) { .op = op, .args = args, .timeout_usec = TIMEOUT_USEC }, ret,
                          err);
}

int job_agent_held(Job *j, QmpHold *hold, enum guest_agent agent, const char *op, const Guest *guest, json_object *args,
                   json_object **ret, struct storaged_error *err)
{
        const HelperCall call = { .op = op, .args = args, .timeout_usec = TIMEOUT_USEC, .hold = &hold->worker };

        return call_agent(j, agent, guest, call, ret, err);
}

static int pass_fault_point(const Guest *guest, const char *when, const char *op, struct storaged_error *err)
{
        char point[64];
        int r;

        (void) snprintf(point, sizeof(point), "guest.%s.%s.%s", guest_owners[guest->owner].name, when, op);
        r = fault_point(point);
        return r < 0 ? error_set(err, r, "failed at the fault point %s: %s", point, strerror(-r)) : 0;
}

int job_guest_agent(Job *j, const Guest *guest, QmpHold *hold, const char *op, json_object *args, json_object **ret,
                    struct storaged_error *err)
{
        const uint64_t timeout_usec = str_ends_with(op, "-freeze") ? FREEZE_TIMEOUT_USEC : TIMEOUT_USEC;
        const HelperCall call = {
                .op = op, .args = args, .timeout_usec = timeout_usec, .hold = hold ? &hold->worker : NULL
        };
        AUTO_JSON *owned = args;
        int r;

        if (!owned)
                return error_oom(err);
        if (hold)
                JSON_SET(owned, J_BOOL01("hold", true));
        r = pass_fault_point(guest, "before", op, err);
        if (r >= 0)
                r = call_agent(j, guest->owner == GUEST_LIBVIRT ? AGENT_LIBVIRT : AGENT_QEMU, guest, call, ret, err);
        (void) pass_fault_point(guest, "done", op, NULL);
        return r;
}

int job_agent_within(Job *j, uint64_t timeout_usec, const char *op, json_object *args, json_object **ret,
                     struct storaged_error *err)
{
        return call_agent(j, AGENT_QEMU, NULL, (HelperCall) { .op = op, .args = args, .timeout_usec = timeout_usec },
                          ret, err);
}

int job_libvirt_within(Job *j, uint64_t timeout_usec, const char *op, json_object *args, json_object **ret,
                       struct storaged_error *err)
{
        return call_agent(j, AGENT_LIBVIRT, NULL, (HelperCall) { .op = op, .args = args, .timeout_usec = timeout_usec },
                          ret, err);
}

int job_qmp(Job *j, QmpHold *hold, const Guest *guest, const char *command, json_object *args, json_object **ret,
            struct storaged_error *err)
{
        AUTO_JSON *request = json_empty_object();
        const HelperCall call = {
                .op = "qmp", .args = request, .timeout_usec = TIMEOUT_USEC, .hold = hold ? &hold->worker : NULL
        };

        JSON_SET(request, J_STRING("command", command), J_BOOL01("hold", hold));
        json_set_or_null(request, "arguments", json_object_get(args));
        return call_agent(j, AGENT_QEMU, guest, call, ret, err);
}

void qmp_hold_deinit(QmpHold *h)
{
        h->worker = worker_free(h->worker);
}
