/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Turns the quorum device on and off. With all nodes online the cluster is quorate without the device's vote, so the
 * section is added before the daemons start, and removed after they have stopped.
 */
#include "core/members/qdevice.h"

#include <errno.h>

#include "core/members/command.h"
#include "core/members/conf.h"
#include "core/members/files.h"
#include "core/members/services.h"

static int control_here(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *state = json_get_string(args, "state");
        bool is_on = str_eq(state, "started");
        int r;

        (void) ret;
        if (str_eq(state, "removed"))
                return job_member_remove_dir(j, QDEVICE_STORE, err);
        r = job_service(j, is_on ? "enable" : "disable", SERVICE_QDEVICE, err);
        return r < 0 ? r : job_service(j, is_on ? "start" : "stop", SERVICE_QDEVICE, err);
}

const MemberCommand command_qdevice_service = { "qdevice", .path = "/corosync/qdevice", .is_change = true,
                                                .run = control_here };

static int control_all(Job *j, const char *state, struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object();

        if (json_add_string(args, "state", state) < 0)
                return out_of_memory(err);
        return job_member_ask(j, &command_qdevice_service, NULL, args, err);
}

static int edit_device(Job *j, json_object *conf, void *device, struct storaged_error *err)
{
        json_object *quorum = json_get(conf, "quorum");

        if (json_object_equal(coroconf_get_device(conf), device))
                return CONF_E_UNCHANGED;
        if (!json_object_is_type(quorum, json_type_object))
                return error_set(err, -EINVAL, "corosync.conf needs one quorum section");
        json_object_object_del(quorum, "device");
        json_object_object_del(quorum, "expected_votes");
        if (json_get(quorum, "two_node") && coroconf_set_number(quorum, "two_node", 0) < 0)
                return out_of_memory(err);
        if (device && json_add(quorum, "device", json_object_get(device)) < 0)
                return out_of_memory(err);
        return conf_check_online(job_get_core(j), conf, err);
}

int job_qdevice_enable(Job *j, json_object *device, struct storaged_error *err)
{
        int r = job_conf_change(j, edit_device, device, err);

        return r < 0 ? r : control_all(j, "started", err);
}

int job_qdevice_disable(Job *j, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;
        int r = job_conf_read(j, &conf, err);

        if (r >= 0 && coroconf_get_device(conf)) {
                r = conf_check_online(job_get_core(j), conf, err);
                if (r >= 0)
                        r = control_all(j, "stopped", err);
        }
        return r < 0 ? r : job_conf_change(j, edit_device, NULL, err);
}

static int remove_device(Job *j, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;
        int r = job_conf_read(j, &conf, err);

        (void) args, (void) ret;
        if (r < 0)
                return r;
        if (!coroconf_get_device(conf))
                return error_set(err, -ENOENT, "the cluster has no quorum device");
        job_undo(j);
        r = job_qdevice_disable(j, err);
        return r < 0 ? r : control_all(j, "removed", err);
}

const MemberCommand command_qdevice_remove = { "qdeviceremove", .has_task = true, .is_change = true,
                                               .is_exclusive = true, .run = remove_device };
