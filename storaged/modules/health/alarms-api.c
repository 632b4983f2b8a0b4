/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes for alarms, notification targets and the settings of monitoring. Each request runs as a job. */
#include "access/access.h"
#include "api/request.h"
#include "base/try.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/monitor.h"
#include "modules/health/monitor/notify-file.h"
#include "wire/json-literal.h"
#include "wire/json.h"

static int reply_with(json_object *data, json_object **ret, struct storaged_error *err)
{
        *ret = data;
        return data ? 0 : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
}

static bool may_see(const Request *r, json_object *alarm)
{
        const char *storage = json_get_string(alarm, "storage");

        return !storage || access_may(r->core, r->user, PRIV_DATASTORE_AUDIT, "/storage", storage);
}

static int list_alarms(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        json_object *rows;

        TRY(monitor_check(r->core, err));
        if (!params_get_bool(&r->params, "cached", false))
                job_alarms_read(j);
        rows = alarms_to_json(health_module_state(r->core)->monitor);
        for (size_t i = rows ? json_object_array_length(rows) : 0; i-- > 0;)
                if (!may_see(r, json_object_array_get_idx(rows, i)))
                        (void) json_object_array_del_idx(rows, i, 1);
        return reply_with(rows, ret, err);
}

static int acknowledge(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        TRY(monitor_check(r->core, err));
        return job_alarms_acknowledge(j, request_get(r, "alarm"), r->user, err);
}

static int check_now(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        (void) j, (void) ret;
        TRY(monitor_check(r->core, err));
        rounds_begin(health_module_state(r->core)->monitor);
        return 0;
}

static json_object *settings_to_json(const Monitor *m)
{
        const NotifyConfig *c = &m->config;
        AUTO(freep) char *networks = strlist_join(&c->metrics_from, ",");
        return JSON_OBJECT(J_BOOL01("active", true), J_BOOL01("always", c->is_always),
                           J_UINT("interval", c->interval_s), J_UINT("delay", c->delay_s),
                           J_UINT("repeat", c->repeat_s), J_UINT("full", c->full_percent),
                           J_TEXT("metrics-from", networks));
}

static int get_settings(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        TRY(monitor_check(r->core, err));
        TRY(job_notify_file_read(j, err));
        *ret = settings_to_json(health_module_state(job_get_core(j))->monitor);
        return 0;
}

static int list_targets(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        TRY(monitor_check(r->core, err));
        TRY(job_notify_file_read(j, err));
        *ret = json_array();
        JSON_EACH (target, health_module_state(r->core)->monitor->config.targets)
                json_array_append(*ret, notify_target_to_json(target));
        return 0;
}

static int test_target(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const char *name = request_get(r, "name");
        json_object *target;

        (void) ret;
        TRY(monitor_check(r->core, err));
        TRY(job_notify_file_read(j, err));
        target = notify_config_find(&health_module_state(job_get_core(j))->monitor->config, name);
        if (!target)
                return error_set_param(err, -ENOENT, "name",
                                       MSG(NOTIFICATION_TARGET_NOT_EXIST, "notification target '%s' does not exist"),
                                       name);
        return job_deliver_test(j, target, err);
}

static int collect_pairs(const Request *r, json_object *pairs, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList deleted = STRLIST_INIT;
        int n = pairs ? 0 : -ENOMEM;

        for (size_t i = 0; i < r->params.n && n >= 0; i++) {
                const Param *p = &r->params.items[i];

                if (str_eq(p->name, "delete"))
                        n = strlist_split(&deleted, p->value, ", ");
                else if (!str_eq(p->name, "name") && !str_eq(p->name, "type"))
                        JSON_SET(pairs, J_STRING(p->name, p->value));
        }
        for (size_t i = 0; i < deleted.n && n >= 0; i++) {
                if (json_get(pairs, deleted.items[i]))
                        return error_set_param(err, -EINVAL, "delete",
                                               MSG(CANNOT_BOTH_SET_DELETE, "can't both set and delete '%s'"),
                                               deleted.items[i]);
                json_set_or_null(pairs, deleted.items[i], NULL);
        }
        return n < 0 ? error_set(err, n, MSG(OUT_OF_MEMORY, "out of memory")) : 0;
}

static int edit_config(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *pairs = json_empty_object();
        NotifyEdit edit = { .op = r->route->op,
                            .name = request_get(r, "name"),
                            .type = request_get(r, "type"),
                            .pairs = pairs,
                            .is_root = str_eq(r->user, "root@pam") };

        (void) ret;
        TRY(monitor_check(r->core, err));
        TRY(collect_pairs(r, pairs, err));
        return job_notify_file_edit(j, &edit, err);
}

static const char *const types[] = { "webhook", "smtp", "script", NULL };

#define P_DELETE { .name = "delete", .flags = PARAM_LIST, .description = "Properties to reset to their defaults." }
/* clang-format off */
#define P_TARGET \
        { .name = "comment", .description = "Free text." }, \
        { .name = "disable", .type = PARAM_BOOLEAN, .description = "Send no alarms to this target." }, \
        { .name = "severity", .complete = "error warning", \
          .description = "Lowest severity to send: warning (default) or error." }, \
        { .name = "url", .description = "webhook: where to post the message." }, \
        { .name = "authorization", .description = "webhook: value of the Authorization header. Never shown." }, \
        { .name = "ca-file", .flags = PARAM_ROOT, \
          .complete = "file", \
          .description = "webhook, smtp: file with the only authorities to trust." }, \
        { .name = "server", .description = "smtp: host name or address." }, \
        { .name = "port", .type = PARAM_INTEGER, .description = "smtp: default 465, 587 or 25, by mode." }, \
        { .name = "mode", .complete = "insecure starttls tls", \
          .description = "smtp: tls (default), starttls or insecure." }, \
        { .name = "username", .description = "smtp: user to log in as." }, \
        { .name = "password", .description = "smtp: that user's password. Never shown." }, \
        { .name = "from-address", .description = "smtp: the sender." }, \
        { .name = "mailto", .flags = PARAM_LIST, .description = "smtp: the recipients." }, \
        { .name = "path", .flags = PARAM_ROOT, .complete = "file", \
          .description = "script: the program; it runs as root." }
/* clang-format on */

static const ParamSpec list_params[] = {
        { .name = "cached",
          .type = PARAM_BOOLEAN,
          .description = "Answer from memory, without waiting for the cluster directory. On Proxmox VE, the alarms of "
                         "other nodes may then be one round old." },
        { 0 },
};

static const ParamSpec add_params[] = {
        { .name = "type",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = types,
          .description = "Type of the target." },
        { .name = "name", .flags = PARAM_REQUIRED, .max_length = 32, .description = "Name of the target." },
        P_TARGET,
        { 0 },
};

static const ParamSpec set_params[] = { P_TARGET, P_DELETE, { 0 } };

static const ParamSpec settings_params[] = {
        { .name = "always", .type = PARAM_BOOLEAN, .description = "Has no effect, because checks always run." },
        { .name = "interval",
          .type = PARAM_INTEGER,
          .description = "Seconds between two rounds of checks; default 60." },
        { .name = "delay",
          .type = PARAM_INTEGER,
          .description = "Seconds that a problem must last to raise an alarm; default 50." },
        { .name = "repeat",
          .type = PARAM_INTEGER,
          .description = "Seconds until an alarm is sent again, 0 for never; default 14400." },
        { .name = "full",
          .type = PARAM_INTEGER,
          .description = "Percentage from which a storage counts as full; default 85." },
        { .name = "metrics-from",
          .flags = PARAM_LIST,
          .description = "Addresses and networks that may read /metrics without a token." },
        P_DELETE,
        { 0 },
};

#define AUDIT .permission = PERMIT("/", PRIV_SYS_AUDIT)
#define MODIFY .permission = PERMIT("/", PRIV_SYS_MODIFY)

const Route alarms_routes[] = {
        { "GET", "/cluster/alarms", list_params, AUDIT,
          .description = "Open alarms, without those of storages that the caller may not audit.",
          .job = { "list", "alarms", list_alarms } },
        { "POST", "/cluster/alarms/{alarm}/acknowledge", MODIFY,
          .description = "Acknowledge an alarm, so that it is not repeated.",
          .job = { "acknowledge", "{alarm}", acknowledge } },
        { "GET", "/cluster/monitor", AUDIT, .description = "Settings of monitoring.",
          .job = { "read", "notifications.cfg", get_settings } },
        { "PUT", "/cluster/monitor", settings_params, .op = NOTIFY_SETTINGS, MODIFY,
          .description = "Change settings of monitoring.", .job = { "change", "notifications.cfg", edit_config } },
        /* Listing the targets needs more than audit privileges, because a webhook's URL often contains its secret. */
        { "GET", "/cluster/monitor/targets", MODIFY, .description = "Notification targets.",
          .job = { "read", "notifications.cfg", list_targets } },
        { "POST", "/cluster/monitor/targets", add_params, .op = NOTIFY_ADD, MODIFY,
          .description = "Add a notification target. Only root@pam may add a script.",
          .job = { "change", "notifications.cfg", edit_config } },
        { "PUT", "/cluster/monitor/targets/{name}", set_params, .op = NOTIFY_SET, MODIFY,
          .description = "Change a notification target.", .job = { "change", "notifications.cfg", edit_config } },
        { "DELETE", "/cluster/monitor/targets/{name}", .op = NOTIFY_REMOVE, MODIFY,
          .description = "Remove a notification target.", .job = { "change", "notifications.cfg", edit_config } },
        { "POST", "/nodes/{node}/monitor/targets/{name}/test", MODIFY,
          .description = "Send a test notification from this node, and wait for the result.",
          .job = { "test", "{name}", test_target } },
        { "POST", "/nodes/{node}/monitor/check", MODIFY,
          .description = "Read notifications.cfg again, and begin the next round of checks now.",
          .job = { "check", NULL, check_now } },
        { 0 },
};
