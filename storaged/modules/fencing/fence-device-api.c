/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements /cluster/ha/fence-devices, which configures the device that switches each node's power. Each request runs
 * as a job.
 */
#include "api/request.h"
#include "api/route.h"
#include "base/macro.h"
#include "base/try.h"
#include "modules/fencing/power.h"
#include "wire/json-literal.h"

static const char *get_value(const Request *r, const Param *p)
{
        for (const ParamSpec *spec = r->route->params; spec && spec->name; spec++)
                if (spec->type == PARAM_BOOLEAN && str_eq(spec->name, p->name))
                        return params_get_bool(&r->params, p->name, false) ? "1" : "0";
        return p->value;
}

static int collect_pairs(const Request *r, json_object *pairs, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList deleted = STRLIST_INIT;
        int n = pairs ? strlist_split(&deleted, request_get(r, "delete") ?: "", ", ") : -ENOMEM;

        for (size_t i = 0; n >= 0 && i < deleted.n; i++) {
                if (request_get(r, deleted.items[i]))
                        return error_set_param(err, -EINVAL, "delete",
                                               MSG(CANNOT_BOTH_SET_DELETE, "can't both set and delete '%s'"),
                                               deleted.items[i]);
                json_set_or_null(pairs, deleted.items[i], NULL);
        }
        for (const Param *p = r->params.items; n >= 0 && p < r->params.items + r->params.n; p++)
                if (!str_eq(p->name, "member") && !str_eq(p->name, "delete"))
                        JSON_SET(pairs, J_STRING(p->name, get_value(r, p)));
        return n < 0 ? error_oom(err) : 0;
}

static int run_show(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_power_describe(j, request_get(r, "member"), ret, err);
}

static int run_test(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_power_test(j, request_get(r, "member"), ret, err);
}

static int run_edit(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *pairs = json_empty_object();

        (void) ret;
        if (r->route->op == DEVICE_ADD && pve_is_host(r->core))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(RUNS_PVE_HA_NOT_USE_FENCE,
                                     "this node runs Proxmox VE, whose HA would not use a fence device"));
        TRY(collect_pairs(r, pairs, err));
        return job_power_edit(j, &(DeviceEdit) { r->route->op, request_get(r, "member"), pairs }, err);
}

#define P_FLAG(key, text) { .name = (key), .type = PARAM_BOOLEAN, .description = (text) }
#define P_NUMBER(key, most, text) { .name = (key), .type = PARAM_INTEGER, .max = (most), .description = (text) }
/* clang-format off */
#define P_DEVICE \
        { .name = "ip", .description = "Address or host name of the device." }, \
        P_NUMBER("ipport", 65535, "Port of the device."), \
        { .name = "username", .description = "User to log in as." }, \
        { .name = "password", .description = "That user's password. Never shown." }, \
        { .name = "plug", .description = "Outlet, blade or machine, if the device has several." }, \
        P_FLAG("lanplus", "IPMI: use version 2.0."), \
        P_NUMBER("cipher", 255, "IPMI: cipher suite."), \
        { .name = "privlvl", .description = "IPMI: privilege level, such as operator." }, \
        { .name = "auth", .description = "IPMI 1.5: authentication by md5, password or none." }, \
        P_FLAG("ssh", "Connect with SSH."), \
        P_FLAG("ssl", "Connect with TLS."), \
        P_FLAG("ssl-insecure", "Connect with TLS, and accept any certificate."), \
        { .name = "systems-uri", .description = "Redfish: path of the system." }, \
        { .name = "snmp-version", .description = "SNMP: 1, 2c or 3." }, \
        { .name = "community", .description = "SNMP: the community. Never shown." }, \
        P_NUMBER("login-timeout", 60, "Seconds to wait for the login."), \
        P_NUMBER("power-timeout", 60, "Seconds to wait for the power to change."), \
        P_NUMBER("power-wait", 60, "Seconds to pause after switching."), \
        { .name = "comment", .description = "Free text." }
/* clang-format on */

static const ParamSpec add_params[] = {
        { .name = "member",
          .flags = PARAM_REQUIRED,
          .max_length = 255,
          .complete = "node",
          .description = "The node that it switches." },
        { .name = "agent", .flags = PARAM_REQUIRED, .description = "A fence agent, such as fence_ipmilan." },
        P_DEVICE,
        { 0 },
};

static const ParamSpec set_params[] = {
        { .name = "agent", .description = "A fence agent, such as fence_ipmilan." },
        P_DEVICE,
        { .name = "delete", .flags = PARAM_LIST, .description = "Properties to remove." },
        { 0 },
};

#define AUDIT .permission = PERMIT("/", PRIV_SYS_AUDIT)
#define MODIFY .permission = PERMIT("/", PRIV_SYS_MODIFY)
#define PATH "/cluster/ha/fence-devices"

const Route fence_device_routes[] = {
        { "GET", PATH, AUDIT, .description = "The fence devices, without their secrets.",
          .job = { "GET", PATH, run_show } },
        { "POST", PATH, add_params, .op = DEVICE_ADD, MODIFY,
          .description = "Give a node a fence device, with which HA switches it off when it is lost.",
          .job = { "POST", PATH, run_edit } },
        { "GET", PATH "/{member}", AUDIT, .description = "A node's fence device.",
          .job = { "GET", PATH "/{member}", run_show } },
        { "PUT", PATH "/{member}", set_params, .op = DEVICE_SET, MODIFY, .description = "Change a node's fence device.",
          .job = { "PUT", PATH "/{member}", run_edit } },
        { "DELETE", PATH "/{member}", .op = DEVICE_REMOVE, MODIFY, .description = "Remove a node's fence device.",
          .job = { "DELETE", PATH "/{member}", run_edit } },
        { "POST", PATH "/{member}/test", MODIFY,
          .description = "Ask a node's fence device whether the power is on. It switches nothing.",
          .job = { "POST", PATH "/{member}/test", run_test } },
        { 0 },
};
