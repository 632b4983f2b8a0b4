/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Turns the quorum device on and off. Its section in corosync.conf is added before the corosync-qdevice daemons start,
 * and removed after they have stopped. That order is safe because all nodes are online, so the cluster has quorum
 * without the device's vote.
 */
#include "modules/members/qdevice.h"

#include <errno.h>

#include "base/try.h"
#include "core/job/thread.h"
#include "modules/members/command.h"
#include "modules/members/conf.h"
#include "modules/members/files.h"
#include "modules/members/runtime.h"
#include "modules/members/services.h"
#include "wire/json-literal.h"

/* Parses the status of corosync-qdevice, which has lines of the form "KEY:<tabs>VALUE". */
static int read_status(Job *j, json_object *status, struct storaged_error *err)
{
        static const char *const keys[] = { "Algorithm",  "Echo reply", "Last poll call", "Model",
                                            "QNetd host", "State",      "Tie-breaker" };
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        int r = job_run(j, (const char *[]) { "corosync-qdevice-tool", "-sv", NULL }, RUNTIME_TIMEOUT_S, &result, err);

        if (r == -ENOENT)
                return error_set(err, r, "the package corosync-qdevice is missing: install it on all nodes");
        for (char *rest = result.out; rest;) {
                char *value = strsep(&rest, "\n");
                const char *key = strsep(&value, ":");

                for (size_t i = 0; value && i < sizeof(keys) / sizeof(keys[0]); i++)
                        if (str_eq(key, keys[i]))
                                JSON_SET(status, J_STRING(key, value + strspn(value, " \t")));
        }
        return r;
}

static int show_status(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL, *status = json_empty_object();
        int r = job_conf_read_if_any(j, &conf, err);

        (void) args;
        if (coroconf_get_device(conf))
                r = TRY(read_status(j, status, err));
        if (r >= 0)
                *ret = TAKE(status);
        return r;
}

const MemberCommand command_qdevice_status = { .run = show_status };

static int check_here(Job *j, bool needs_server, struct storaged_error *err)
{
        AUTO_JSON *status = json_empty_object();
        int r = TRY(read_status(j, status, err));

        if (needs_server && !str_eq(json_get_string(status, "State"), "Connected"))
                return error_set(err, -EAGAIN,
                                 "no connection to corosync-qnetd: check that it runs, and that TCP port 5403 is open");
        return r;
}

static int control_here(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *state = json_get_string(args, "state");
        bool is_on = str_eq(state, "started");

        (void) ret;
        if (str_eq(state, "installed") || str_eq(state, "connected"))
                return check_here(j, str_eq(state, "connected"), err);
        if (str_eq(state, "removed"))
                return job_member_remove_dir(j, QDEVICE_STORE, err);
        TRY(job_service(j, is_on ? "enable" : "disable", SERVICE_QDEVICE, err));
        return job_service(j, is_on ? "start" : "stop", SERVICE_QDEVICE, err);
}

const MemberCommand command_qdevice_service = { .is_change = true, .run = control_here };

int job_qdevice_control(Job *j, const char *state, struct storaged_error *err)
{
        const struct storaged_pair params[] = { { "state", state }, { 0 } };

        return job_member_ask(j, NULL, "/corosync/qdevice", params, err);
}

static int edit_device(Job *j, json_object *conf, void *device, struct storaged_error *err)
{
        json_object *quorum = json_get(conf, "quorum");

        if (json_object_equal(coroconf_get_device(conf), device))
                return CONF_E_UNCHANGED;
        if (!json_object_is_type(quorum, json_type_object))
                return error_set(err, -EINVAL, "corosync.conf needs one quorum section");
        json_object_object_del(quorum, "device");
        if (conf_drop_overrides(conf) < 0)
                return error_oom(err);
        if (device)
                JSON_SET(quorum, J_VALUE("device", json_object_get(device)));
        return conf_check_online(job_get_core(j), conf, err);
}

int job_qdevice_enable(Job *j, json_object *device, struct storaged_error *err)
{
        TRY(job_conf_change(j, edit_device, device, err));
        return job_qdevice_control(j, "started", err);
}

int job_qdevice_disable(Job *j, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;

        TRY(job_conf_read(j, &conf, err));
        if (coroconf_get_device(conf)) {
                TRY(conf_check_online(job_get_core(j), conf, err));
                TRY(job_qdevice_control(j, "stopped", err));
        }
        return job_conf_change(j, edit_device, NULL, err);
}

static int remove_device(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;

        TRY(job_conf_read(j, &conf, err));
        if (!coroconf_get_device(conf))
                return error_set(err, -ENOENT, "the cluster has no quorum device");
        if (job_member_warn_of_removal(j, args, NULL, ret))
                return conf_check_online(job_get_core(j), conf, err);
        job_undo(j);
        TRY(job_qdevice_disable(j, err));
        return job_qdevice_control(j, "removed", err);
}

const MemberCommand command_qdevice_remove = {
        .has_task = true, .is_change = true, .is_exclusive = true, .run = remove_device
};
const MemberCommand command_qdevice_remove_dry_run = { .is_change = true, .run = remove_device };
