/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the fence agents that switch a node's power. An agent gets its options on standard input, which no other user
 * can read.
 */
#include "modules/fencing/power.h"

#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/cluster-file.h"
#include "core/job/each.h"
#include "core/job/record.h"
#include "core/job/thread.h"
#include "modules/fencing/record-kinds.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

#define AGENT_TIMEOUT_S 90u
#define STATUS_OFF 2 /* the exit status of the agent's action `status` if the power is off */
#define ON_PAUSE_MAX_S 32u
#define CHECKS_AT_ONCE 4
#define CHECK_PERIOD_USEC (3600 * USEC_PER_SEC)

static const ClusterFileType devices_file = { .name = FENCE_DEVICES_FILE, .lock = "storaged-fence-devices" };

static int read_devices(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        size_t len = 0;

        TRY(job_read_file(j, &devices_file, &text, &len, err));
        AUTO(ignored_deinit) IgnoredLines ignored = { 0 };
        if (devices_list_ignored(text, len, &ignored) >= 0)
                ignored_report(FENCE_DEVICES_FILE, &ignored);
        return devices_parse(text, len, ret) < 0 ? error_oom(err) : 0;
}

static int read_device(Job *j, const char *node, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *devices = NULL;

        TRY(read_devices(j, &devices, err));
        *ret = json_object_get(json_get(devices, node));
        return *ret ? 0
                    : error_set_param(err, -ENOENT, "member",
                                      PUBLIC_MSG(NO_FENCE_DEVICE, "node '%s' has no fence device", node), node);
}

/* --- running a fence agent */

typedef struct AgentRun {
        const char *program;
        StrBuf input;
        ProcResult result;
} AgentRun;

static void agent_run_deinit(AgentRun *a)
{
        strbuf_deinit(&a->input);
        proc_result_deinit(&a->result);
}

static int is_set(void *flag)
{
        return *(atomic_bool *) flag;
}

static int run_in_thread(void *data, atomic_bool *is_ending, struct storaged_error *err)
{
        AUTO(closep) int fd = memfd_create("fence-agent", MFD_CLOEXEC);
        AgentRun *a = data;
        const ProcSpec spec = { .argv = (const char *const[]) { a->program, NULL },
                                .stdin_fd = fd,
                                .stdout_fd = -1,
                                .deadline_ms = AGENT_TIMEOUT_S * UINT64_C(1000),
                                .cancelled = is_set,
                                .userdata = is_ending };
        int r = fd < 0 ? -errno : fs_write_all(fd, a->input.data, a->input.len);

        if (r >= 0 && lseek(fd, 0, SEEK_SET) < 0)
                r = -errno;
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_PREPARE_INPUT, "can't prepare the input of %s: %s"), a->program,
                                 strerror(-r));
        return proc_run(&spec, &a->result, err);
}

/*
 * Picks the line that says why the agent has failed. Agents end a message with an empty line, or with advice about
 * their command line.
 */
static const char *get_reason(json_object *device, const ProcResult *result)
{
        bool is_advice = !result->last_error[0] || strstr(result->last_error, "for usage");
        const char *reason = is_advice ? result->previous_error : result->last_error;

        if (device_has_secret_in(device, reason))
                return MSG(MESSAGE_NOT_SHOWN_BECAUSE_CONTAINS,
                           "its message is not shown, because it contains a secret");
        return *reason ? reason : MSG(GIVES_NO_REASON, "it gives no reason");
}

/* Runs the device's agent. Returns 0, or STATUS_OFF if the action `status` finds the power off. */
static int run_agent(Job *j, json_object *device, const char *action, struct storaged_error *err)
{
        AUTO(agent_run_deinit) AgentRun a = { json_get_string(device, "agent") };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        TRY(device_check(device, err));
        TRY(job_check_stop(j, err));
        device_format_input(device, action, &a.input);
        if (strbuf_error(&a.input) < 0)
                return error_oom(err);
        r = job_thread(j, "running a fence agent", run_in_thread, &a, &why);
        if (r == -ENOENT)
                return error_set(err, -ENOPKG,
                                 PUBLIC_MSG(NO_FENCE_AGENT,
                                            "node '%s' has no program %s: install the package fence-agents", node,
                                            name),
                                 job_get_core(j)->node, a.program);
        if (r == -ETIMEDOUT)
                return error_set(err, r, MSG(NOT_FINISH, "%s %s did not finish within %u s"), a.program, action,
                                 AGENT_TIMEOUT_S);
        if (r < 0)
                return error_quote(err, r, &why, "%s", why.text);
        if (a.result.status == 0 || (a.result.status == STATUS_OFF && str_eq(action, "status")))
                return a.result.status;
        return error_set(err, -EIO, MSG(FAILED_WITH_EXIT_STATUS, "%s %s failed with exit status %d: %s"), a.program,
                         action, a.result.status, get_reason(device, &a.result));
}

/* --- switching a node's power off and on */

int job_power_list_nodes(Job *j, StrList *ret, struct storaged_error *err)
{
        AUTO_JSON *devices = NULL;

        TRY(read_devices(j, &devices, err));
        json_object_object_foreach (devices, node, device)
                if (device_check(device, NULL) >= 0)
                        strlist_append(ret, node);
        return 0;
}

int job_power_off(Job *j, const char *node, struct storaged_error *err)
{
        AUTO_JSON *device = NULL;
        TRY(read_device(j, node, &device, err));
        TRY(run_agent(j, device, "off", err));
        if (TRY(run_agent(j, device, "status", err)) != STATUS_OFF)
                return error_set(
                        err, -EBUSY,
                        MSG(HAS_SWITCHED_NODE_OFF, "%s has switched node '%s' off, but reports that it is still on"),
                        json_get_string(device, "agent"), node);
        log_warning("node '%s' was switched off by %s", node, json_get_string(device, "agent"));
        job_log(j, "%s has switched node %s off, and reports it as off", json_get_string(device, "agent"), node);
        return 0;
}

static int switch_on(Job *j, const char *node, struct storaged_error *err)
{
        AUTO_JSON *device = NULL;
        TRY(read_device(j, node, &device, err));
        TRY(run_agent(j, device, "on", err));
        job_log(j, "%s has switched node %s on", json_get_string(device, "agent"), node);
        return 0;
}

/*
 * Switches the node on. Retries after a failure, because a BMC may refuse commands for a while after it has cut the
 * power.
 */
int job_power_on(Job *j, const char *node, struct storaged_error *err)
{
        for (unsigned pause_s = 2;; pause_s *= 2) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                int r;

                r = switch_on(j, node, &why);
                if (r >= 0)
                        return 0;
                if (r == -ECANCELED || r == -ENOENT || pause_s > ON_PAUSE_MAX_S)
                        return error_quote(err, r, &why, MSG(SWITCH_NODE_HAND, "%s; switch node '%s' on by hand"),
                                           why.text, node);
                job_log(j, "%s; trying again in %u s", why.text, pause_s);
                TRY(job_sleep(j, pause_s * USEC_PER_SEC, err));
        }
}

/* --- handling the API's requests about fence devices */

int job_power_describe(Job *j, const char *node, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *found = NULL, *rows = json_array();

        if (node)
                TRY(read_device(j, node, &found, err));
        else
                TRY(read_devices(j, &found, err));
        if (node) {
                *ret = device_to_json(node, found);
                return 0;
        }
        json_object_object_foreach (found, name, device)
                json_array_append(rows, device_to_json(name, device));
        *ret = TAKE(rows);
        return 0;
}

static int apply_edit(Job *j, const char *text, size_t len, void *data, StrBuf *to, struct storaged_error *err)
{
        (void) j;
        return devices_edit(data, text, len, to, err);
}

int job_power_edit(Job *j, const DeviceEdit *edit, struct storaged_error *err)
{
        const Core *c = job_get_core(j);

        if (edit->op == DEVICE_ADD && !membership_find(c->members, edit->node))
                return error_set_param(
                        err, -ENOENT, "member",
                        MSG(NO_SUCH_NODE_FENCING, "no such node '%s': `pvesm fencing list` lists the nodes"),
                        edit->node);
        return job_edit_file(j, &devices_file, apply_edit, (void *) edit, err);
}

/*
 * Tests the node's fence device. Fails if the device reports an online node as off, because it may then control another
 * machine, and would wrongly confirm that the node is off.
 */
int job_power_test(Job *j, const char *node, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *device = NULL, *o = json_empty_object();
        Core *c = job_get_core(j);
        int r = read_device(j, node, &device, err);
        const Member *m;

        if (r == 0)
                r = run_agent(j, device, "status", err);
        m = membership_find(c->members, node);
        background_task_schedule(c, &power_background_task, 0);
        if (r < 0)
                return r;
        if (r == STATUS_OFF && m && m->is_online)
                return error_set(
                        err, -EBUSY,
                        PUBLIC_MSG(
                                FENCE_DEVICE_WRONG,
                                "%s reports that node '%s' is off, but it is online: correct the device's ip or plug",
                                name, node),
                        json_get_string(device, "agent"), node);
        JSON_SET(o, J_STRING("node", node), J_STRING("power", r == STATUS_OFF ? "off" : "on"));
        *ret = TAKE(o);
        return 0;
}

/* --- checking every hour that the fence devices respond */

typedef struct Checks {
        json_object *devices, *failures;
        StrList nodes;
} Checks;

static void checks_deinit(Checks *k)
{
        json_object_put(k->devices);
        json_object_put(k->failures);
        strlist_deinit(&k->nodes);
}

static int check_one(Job *j, size_t i, void *data, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const Checks *k = data;
        const char *node = k->nodes.items[i];

        if (run_agent(j, json_get(k->devices, node), "monitor", &why) < 0)
                JSON_SET(k->failures, J_STRING(node, why.text));
        return job_check_stop(j, err);
}

/*
 * Checks that this node reaches the fence devices of all other nodes. Every node does so, because any node may become
 * the HA manager.
 */
static int check_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(checks_deinit) Checks k = { .failures = json_empty_object() };
        Core *c = job_get_core(j);

        (void) data;
        if (!k.failures)
                return error_oom(err);
        TRY(read_devices(j, &k.devices, err));
        json_object_object_foreach (k.devices, node, device)
                if (device && !str_eq(node, c->node) && membership_find(c->members, node))
                        strlist_append(&k.nodes, node);
        TRY(job_each(j, k.nodes.n, CHECKS_AT_ONCE, check_one, &k, err));
        if (json_object_object_length(k.devices) > 0)
                background_task_schedule(c, &power_background_task, CHECK_PERIOD_USEC);
        if (json_object_object_length(k.failures) == 0)
                return record_remove(&c->paths, &device_failures_record_kind, NULL, NULL, err);
        TRY(record_store(&c->paths, &device_failures_record_kind, NULL, k.failures, NULL, err));
        return BACKGROUND_E_AGAIN;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (membership_is_cluster(c->members))
                background_task_schedule(c, &power_background_task, 0);
}

const BackgroundTask power_background_task = {
        .name = "fencing",
        .id = "devices",
        .wake_on = WAKE_ON_READY,
        .files = WATCHED_FILES(FENCE_DEVICES_FILE),
        .on_event = on_event,
        .run = check_all,
        .retry_first_usec = 60 * USEC_PER_SEC,
        .retry_max_usec = CHECK_PERIOD_USEC,
};

void problems_of_fence_devices(Problems *list)
{
        AUTO_JSON *failures = NULL;

        if (record_load(&list->core->paths, &device_failures_record_kind, NULL, &failures, NULL) < 0)
                problem_undecided(list, "fence-device", NULL);
        if (!failures)
                return;
        json_object_object_foreach (failures, node, why) {
                const Problem p = { "FENCE_DEVICE_FAILED", .member = node,
                                    .remedy = problem_text(
                                            list,
                                            PUBLIC_MSG(DO_TEST_FENCE_DEVICE,
                                                       "repair it, then run `pvesm fence-device test %s`", node),
                                            node),
                                    .alarm = { "fence-device" } };

                problem_add(list, &p,
                            PUBLIC_MSG(FENCE_DEVICE_FAILED, "node '%s' can't use the fence device of node '%s': %s",
                                       node, other, reason),
                            list->core->node, node, json_object_get_string(why));
        }
}
