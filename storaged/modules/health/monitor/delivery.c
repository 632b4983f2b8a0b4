/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Delivers notifications by running a script or storaged-notify. Both get the message on standard input.
 * storaged-notify also gets the target's settings there, so that ps shows no secret.
 */
#include "modules/health/monitor/delivery.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/proc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/foreign.h"
#include "core/config/options.h"
#include "core/job/thread.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/notify-file.h"
#include "modules/health/monitor/state.h"
#include "wire/command-name.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define DEADLINE_MS 20000

typedef struct Sending {
        Delivery *delivery;
        char *program, *input;
} Sending;

static Sending *sending_free(Sending *s)
{
        if (s) {
                free(s->program);
                free(s->input);
        }
        free(s);
        return NULL;
}
DEFINE_CLEANUP(Sending *, sending_free)

int delivery_init(Delivery *d, const char *worker_path)
{
        const char *slash = strrchr(worker_path, '/');

        d->failures = json_empty_object();
        d->helper_path = xasprintf("%.*sstoraged-notify", slash ? (int) (slash + 1 - worker_path) : 0, worker_path);
        return 0;
}

bool delivery_has_failures(const Delivery *d)
{
        return d->failures && json_object_object_length(d->failures) > 0;
}

void delivery_deinit(Delivery *d)
{
        free(TAKE(d->helper_path));
        (void) json_object_put(TAKE(d->options));
        (void) json_object_put(TAKE(d->failures));
}

static int is_set(void *flag)
{
        return *(atomic_bool *) flag;
}

static int sending_run(void *data, atomic_bool *is_ending, struct storaged_error *err)
{
        const Sending *s = data;
        AUTO(closep)
        int input = memfd_create("notification", MFD_CLOEXEC), null = open("/dev/null", O_WRONLY | O_CLOEXEC);
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        const char *const argv[] = { s->program, NULL };
        const ProcSpec spec = { .argv = argv,
                                .stdin_fd = input,
                                .stdout_fd = null,
                                .deadline_ms = DEADLINE_MS,
                                .cancelled = is_set,
                                .userdata = is_ending };
        char shown[300];

        if (input < 0 || dprintf(input, "%s\n", s->input) < 0 || lseek(input, 0, SEEK_SET) < 0)
                return error_set(err, -errno, MSG(CANNOT_PREPARE_MESSAGE, "can't prepare the message: %m"));
        TRY(proc_run(&spec, &result, err));
        if (result.status == 0)
                return 0;
        if (!result.last_error[0])
                return error_set(err, -EIO, MSG(EXITED_STATUS, "%s exited with status %d"), s->program, result.status);
        return error_set(err, -EIO, "%s", str_show(result.last_error, strlen(result.last_error), shown, sizeof(shown)));
}

/*
 * Builds a notification's JSON message. Chat services show its member "text". Guests are named only there, not in the
 * alarm itself, because users who can read the alarm may have no right to see those guests.
 */
static json_object *message_new(Job *j, const char *event, json_object *alarm)
{
        const Core *c = job_get_core(j);
        const char *cluster, *severity = json_get_string(alarm, "severity");
        bool is_call = str_eq(event, "raised") || str_eq(event, "repeated");
        AUTO(freep) char *text = NULL;
        AUTO(strbuf_deinit) StrBuf guests = STRBUF_INIT;
        AUTO_JSON *o = NULL;

        if (is_call && str_eq(json_get_string(alarm, "code"), "node-offline"))
                health_module_state(c)->monitor->describe_guests(j, json_get_string(alarm, "object") ?: "", &guests);
        cluster = membership_get_name(c->members);
        if (json_object_deep_copy(alarm, &o, NULL) < 0)
                return NULL;
        text = xasprintf("[%s] %s: %s%s", cluster ?: c->node, is_call ? severity : event,
                         json_get_string(alarm, "summary"), guests.data ?: "");
        JSON_SET(o, J_STRING("event", event), J_STRING("text", text), J_STRING("cluster", cluster),
                 J_STRING("sender", c->node), J_INT("time", time(NULL)),
                 J_IF(schema_is_beside_pve(c->schema), J_STRING("command", COMMAND_NAME_BESIDE_PVE)));
        return TAKE(o);
}

static Sending *sending_new(Job *j, json_object *target, const char *event, json_object *alarm)
{
        const Core *c = job_get_core(j);
        AUTO(sending_freep) Sending *s = xcalloc(1, sizeof(*s));
        AUTO_JSON *message = message_new(j, event, alarm);
        const char *script = json_get_string(target, "path"), *text = message ? json_text(message) : NULL;
        AUTO(strbuf_deinit) StrBuf renamed = STRBUF_INIT;

        if (text && schema_is_beside_pve(c->schema)) {
                command_name_replace(&renamed, text, strlen(text), false);
                text = strbuf_error(&renamed) < 0 ? NULL : renamed.data;
        }
        if (!text)
                return NULL;
        s->delivery = health_module_state(c)->monitor->delivery;
        s->program = xstrdup(script ? script : s->delivery->helper_path);
        if (script)
                s->input = xstrdup(text);
        else
                s->input = xasprintf("{\"target\":%s,\"message\":%s}", json_text(target), text);
        return s->program && s->input ? TAKE(s) : NULL;
}

/*
 * Adds the HTTP proxy from datacenter.cfg. If the file can't be read, the last known proxy is used, because the alarm
 * to be sent may report exactly that failure.
 */
static int add_proxy(Job *j, Sending *s)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        json_object *options = NULL;
        AUTO_JSON *input = NULL;

        if (job_read_options(j, &options, &ignored) >= 0) {
                (void) json_object_put(s->delivery->options);
                s->delivery->options = options;
        }
        if (json_parse(s->input, strlen(s->input), &input) < 0)
                return -ENOMEM;
        JSON_SET(input, J_TEXT("proxy", json_get_string(s->delivery->options, "http_proxy")));
        free(TAKE(s->input));
        s->input = xasprintf("%s", json_text(input));
        return 0;
}

/* Records since when a target has been failing. If memory is short, the failure is only logged. */
static void note_result(Delivery *d, const char *name, int result)
{
        if (result >= 0)
                json_object_object_del(d->failures, name);
        else if (result != -ECANCELED && !json_get(d->failures, name))
                JSON_SET(d->failures, J_INT(name, time(NULL)));
}

int job_deliver(Job *j, json_object *target, const char *event, json_object *alarm, struct storaged_error *err)
{
        AUTO(sending_freep) Sending *s = sending_new(j, target, event, alarm);
        AUTO(freep) char *name = xstrdup(json_get_string(target, "name")), *step = xasprintf("notifying '%s'", name);
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        if (!s || (str_eq(json_get_string(target, "type"), "webhook") && add_proxy(j, s) < 0))
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        TRY(job_check_stop(j, err));
        r = job_thread(j, step, sending_run, s, &why);
        s->delivery->n_sent += r >= 0;
        s->delivery->n_failed += r < 0;
        note_result(s->delivery, name, r);
        return r < 0 ? error_quote(err, r == -ECANCELED ? r : -EIO, &why, MSG(CANNOT_NOTIFY, "can't notify '%s': %s"),
                                   name, why.text)
                     : 0;
}

int job_deliver_test(Job *j, json_object *target, struct storaged_error *err)
{
        AUTO_JSON *alarm =
                json_tokener_parse("{\"id\":\"test\",\"code\":\"test\",\"object\":\"test\",\"severity\":\"warning\","
                                   "\"summary\":\"this is a test notification from storaged\",\"nodes\":[]}");

        if (json_get(target, "error"))
                return error_set(err, -EINVAL,
                                 MSG(NOTIFICATION_TARGET_CANNOT_USED, "notification target '%s' can't be used: %s"),
                                 json_get_string(target, "name"), json_get_string(target, "error"));
        JSON_SET(alarm, J_INT("since", time(NULL)));
        return job_deliver(j, target, "test", alarm, err);
}

/*
 * Reports the notification targets that this node has failed to reach. The reason is left out, because it may quote the
 * target's address, which takes more privileges to read than the list of problems.
 */
void problems_of_targets(Problems *list)
{
        const Monitor *m = health_module_state(list->core)->monitor;

        if (!m || !m->is_config_known)
                return;
        json_object_object_foreach (m->delivery->failures, name, since) {
                json_object *target = notify_config_find(&m->config, name);
                const Problem p = {
                        "TARGET_FAILED", .object = name, .since = json_object_get_uint64(since),
                        .remedy = PUBLIC_MSG(
                                DO_TEST_TARGET,
                                "test the target from that node to see why; a successful test ends this warning")
                };

                if (!target)
                        json_object_object_del(m->delivery->failures, name);
                else if (notify_target_is_usable(target))
                        problem_add(list, &p,
                                    PUBLIC_MSG(TARGET_FAILED, "node '%s' could not notify target '%s'", node, name),
                                    list->core->node, name);
        }
}

void check_targets(Doctor *d)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const Monitor *m = health_module_state(d->core)->monitor;

        if (!m || d->skips_shared)
                return;
        if (job_notify_file_read(d->job, &err) < 0 || m->config.n_usable > 0)
                return;
        problem_add(&d->problems,
                    &(Problem) { "ALARMS_REACH_NOBODY", SEVERITY_INFO,
                                 .remedy = MSG(DO_ADD_TARGET,
                                               "add a mail server, a webhook or a script with `pvesm notify add`") },
                    MSG(ALARMS_REACH_NOBODY,
                        "alarms are sent to nobody, because no notification target is in use; they "
                        "show only in the journal, the web interface and `pvesm alarm list`"));
}
