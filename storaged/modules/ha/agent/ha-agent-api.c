/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes of one node's HA agent. */
#include "access/access.h"
#include "api/params-decode.h"
#include "api/request.h"
#include "api/route.h"
#include "base/macro.h"
#include "base/try.h"
#include "modules/guest-domain/follow.h"
#include "modules/ha/adopt.h"
#include "modules/ha/agent/agent.h"
#include "modules/ha/agent/own-node.h"
#include "modules/proxmox/claim-idle.h"
#include "wire/json-literal.h"

static const char *const phases[] = {
        [HA_PHASE_POWEROFF] = "poweroff", [HA_PHASE_REBOOT] = "reboot", [HA_PHASE_LEAVE] = "leave", NULL
};

static int run_gate(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const char *domain = request_get(r, "domain"), *unit = request_get(r, "unit");

        (void) ret;
        if (!domain == !unit)
                return error_set_param(err, -EINVAL, "domain",
                                       MSG(GIVE_EITHER_DOMAIN_UNIT, "give either domain or unit"));
        job_rename(j, NULL, domain ?: unit);
        return domain ? job_ha_admit_domain(j, domain, err) : job_ha_admit_unit(j, unit, err);
}

static int run_adopt(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        HaAdoption adoption = { .with_definition = str_eq(r->user, ROOT_USER) };

        PARAMS_DECODE(&r->params, r->route->params, HaAdoption, &adoption);
        return job_ha_adopt_here(j, &adoption, ret, err);
}

/* Notes the shutdown even if the node refuses further jobs. */
static void begin_shutdown(Request *r)
{
        claim_idle_note_shutdown();
        request_begin_job(r);
}

static int run_shutdown(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        enum ha_shutdown_phase phase = HA_PHASE_POWEROFF;

        (void) ret;
        for (size_t i = 0; phases[i]; i++)
                if (str_eq(phases[i], request_get(r, "phase")))
                        phase = i;
        TRY(job_become_task(j, &(TaskSpec) { .user = ROOT_USER }, err));
        return job_ha_shut_down(j, phase, err);
}

static int run_join(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        const unsigned watchdog_s = (unsigned) params_get_int(&r->params, "watchdog", 0);
        int result = TRY(job_ha_node_join(j, request_get(r, "member"), request_get(r, "boot"), watchdog_s, err));

        *ret = JSON_OBJECT(J_BOOL01("up", result == HA_JOIN_RESUME));
        return 0;
}

static const ParamSpec join_params[] = {
        { .name = "member", .flags = PARAM_REQUIRED, .max_length = 255, .description = "The node that joins." },
        { .name = "boot", .flags = PARAM_REQUIRED, .max_length = 36, .description = "Its boot id." },
        { .name = "watchdog",
          .type = PARAM_INTEGER,
          .flags = PARAM_REQUIRED,
          .max = 3600,
          .description = "The timeout of its watchdog, in seconds." },
        { 0 },
};

static const ParamSpec gate_params[] = {
        { .name = "domain", .max_length = 1024, .description = "The name of a libvirt domain." },
        { .name = "unit", .max_length = 255, .description = "Or that of a systemd unit." },
        { 0 },
};

static const ParamSpec adopt_params[] = {
        OPTION(HaAdoption, id, "sid", PARAM_STRING, "The id of the resource.", .flags = PARAM_REQUIRED,
               .max_length = 255),
        OPTION(HaAdoption, domain, "domain", PARAM_STRING, "The name of its libvirt domain.", .max_length = 255),
        OPTION(HaAdoption, volumes, "volumes", PARAM_STRING, "The volumes of its unit, separated by commas.",
               .max_length = 65536),
        OPTION(HaAdoption, is_dry_run, "dry-run", PARAM_BOOLEAN, "Only check."),
        { 0 },
};

static const ParamSpec shutdown_params[] = {
        { .name = "phase",
          .type = PARAM_ENUM,
          .flags = PARAM_REQUIRED,
          .values = phases,
          .description = "poweroff or reboot: apply the shutdown policy; leave: all other guests have stopped, too." },
        { 0 },
};

const Route ha_agent_routes[] = {
        { "POST", "/nodes/{node}/ha-gate", gate_params, .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "Fails unless high availability lets the guest start on this node.",
          .job = { "hagate", "{domain}", run_gate } },
        { "POST", "/nodes/{node}/ha-adopt", adopt_params, .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "Checks that a guest of this node can fail over, and turns its autostart off.",
          .job = { "adopt", "{sid}", run_adopt } },
        { "POST", "/nodes/{node}/ha-join", join_params, .permission = PERMIT_NODES,
          .description = "Records the return of another node, which can't write to the cluster directory.",
          .job = { "hajoin", "{member}", run_join } },
        { "POST", "/nodes/{node}/ha-shutdown", shutdown_params, .permission = PERMIT("/", PRIV_SYS_MODIFY),
          .description = "Announces that this node shuts down. It starts no HA guest until its next boot.",
          .handler = begin_shutdown, .job = { "hashutdown", NULL, run_shutdown } },
        { 0 },
};
