/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes that check and prepare a cluster for failovers. */
#include "api/params-decode.h"
#include "api/request.h"
#include "api/route.h"
#include "base/try.h"
#include "core/config/config.h"
#include "modules/fencing/login.h"
#include "modules/readiness/enable.h"
#include "modules/readiness/node-check.h"
#include "modules/readiness/report.h"
#include "modules/readiness/watchdog-driver.h"

#define SSH_PORT 22

static int run_report(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const char *storage = request_get(r, "storage");

        if (storage && !config_find(r->core->config, storage))
                return error_set_param(err, -ENOENT, "storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage), storage);
        return job_readiness_report(j, storage, ret, err);
}

static int run_node_check(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_readiness_of_node(j, request_get(r, "storage"), ret, err);
}

static int run_enable(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_ha_enable(j, request_get(r, "driver"), r->user, ret, err);
}

static int run_watchdog(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_watchdog_provide(j, request_get(r, "driver"), ret, err);
}

static int run_prepare_login(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        return job_fence_login_prepare(j, request_get(r, "storage"), request_get(r, "server-path"), ret, err);
}

static int run_store_login(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        FenceLogin login = { .port = SSH_PORT };

        PARAMS_DECODE(&r->params, r->route->params, FenceLogin, &login);
        TRY(job_fence_login_store(j, request_get(r, "storage"), &login, err));
        return job_readiness_report(j, request_get(r, "storage"), ret, err);
}

static const ParamSpec report_params[] = {
        { .name = "storage", .max_length = 255, .complete = "storage", .description = "Check only this storage." },
        { 0 },
};

static const ParamSpec driver_params[] = {
        { .name = "driver",
          .type = PARAM_ENUM,
          .values = watchdog_drivers,
          .description = "The watchdog's driver for all nodes. Default: softdog on those without a watchdog." },
        { 0 },
};

static const ParamSpec prepare_params[] = {
        { .name = "server-path", .description = "The export's directory on the server, if it is not found there." },
        { 0 },
};

static const ParamSpec login_params[] = {
        OPTION(FenceLogin, host, "host", PARAM_STRING, "The server's name or address for SSH.", .flags = PARAM_REQUIRED,
               .max_length = 255),
        OPTION_INTEGER(FenceLogin, port, "port", 1, 65535, "The server's port for SSH. Default: 22."),
        OPTION(FenceLogin, key, "key", PARAM_STRING, "The private key.", .flags = PARAM_REQUIRED | PARAM_MULTILINE),
        OPTION(FenceLogin, host_keys, "host-keys", PARAM_STRING, "The server's public keys, one on each line.",
               .flags = PARAM_REQUIRED | PARAM_MULTILINE, .max_length = 65536),
        { 0 },
};

#define MODIFY PERMIT("/", PRIV_SYS_MODIFY)

const Route readiness_routes[] = {
        { "POST", "/cluster/readiness", report_params, .permission = MODIFY,
          .description = "Has each node try its storages and their fences, and reports what would prevent a guest's "
                         "start or failover.",
          .job = { "readiness", "{storage}", run_report } },
        { "POST", "/cluster/ha/enable", driver_params, .permission = MODIFY,
          .description = "Sets up the watchdogs and fencing for HA; returns a UPID. The result is that of "
                         "/cluster/readiness, with the member `plan`.",
          .job = { "haenable", "", run_enable } },
        { "POST", "/cluster/fence-logins/{storage}", prepare_params, .permission = PERMIT_ROOT,
          .description = "Returns the command and its input that set up fencing on the storage's NFS server.",
          .job = { "fencelogin", "{storage}", run_prepare_login } },
        { "PUT", "/cluster/fence-logins/{storage}", login_params, .permission = PERMIT_ROOT,
          .description = "Stores the login that this command has printed, and has each node try it.",
          .job = { "fencelogin", "{storage}", run_store_login } },
        { "POST", "/nodes/{node}/readiness", report_params, .permission = PERMIT_NODES,
          .description = "This node's part of /cluster/readiness.",
          .job = { "readiness", "{storage}", run_node_check } },
        { "POST", "/nodes/{node}/watchdog-driver", driver_params, .permission = PERMIT_NODES,
          .description = "Loads the driver of this node's watchdog, now and at each boot.",
          .job = { "watchdog", NULL, run_watchdog } },
        { 0 },
};
