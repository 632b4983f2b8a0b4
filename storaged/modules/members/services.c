/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Controls the cluster's services through a service manager. They must not run as storaged's children, because they
 * would inherit its sandbox and end with it.
 */
#include "modules/members/services.h"

#include <errno.h>
#include <systemd/sd-daemon.h>

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "cluster/watch.h"
#include "core/daemon.h"
#include "core/job/thread.h"
#include "modules/members/files.h"
#include "wire/error-objects.h"

#define CONTROL "/etc/storaged/service-control"
#define TIMEOUT_S 200 /* longer than systemd's own limits */

bool services_belong_to_pve(const Core *c)
{
        return member_file_exists(c, "/usr/bin/pmxcfs");
}

int services_check_not_pve(const Core *c, struct storaged_error *err)
{
        if (services_belong_to_pve(c))
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(PVE_MANAGES_CLUSTER_NODE, "Proxmox VE manages the cluster of node '%s': use its pvecm"),
                        c->node);
        return 0;
}

int services_check(const Core *c, struct storaged_error *err)
{
        TRY(services_check_not_pve(c, err));
        if (c->is_passive)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(STORAGED_NOT_RUNNING_START, "storaged is not running: start it first"));
        if (member_file_exists(c, CONTROL) || (!c->paths.root[0] && sd_booted() > 0))
                return 0;
        return error_set(
                err, -EOPNOTSUPP,
                MSG(CANNOT_CONTROL_COROSYNC_CLUSTERFS,
                    "can't control Corosync and clusterfs on node '%s' %s: provide %s" CONTROL) ", see pvecm(1)",
                c->node, c->paths.root[0] ? "with --root" : MSG(WITHOUT_SYSTEMD, "without systemd"), c->paths.root);
}

static int systemctl(Job *j, const char *verb, const char *unit, struct storaged_error *err)
{
        return job_run(j, (const char *[]) { "systemctl", verb, unit, NULL }, TIMEOUT_S, NULL, err);
}

static int start_unit(Job *j, const char *unit, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        /*
         * Reset the unit's start counter, because several starts in a row would hit systemd's rate limit. Errors are
         * ignored, since the reset fails if the unit is not loaded.
         */
        (void) systemctl(j, "reset-failed", unit, &why);
        TRY(systemctl(j, "start", unit, err));
        /*
         * Start DLM too, if it is enabled. dlm.service requires Corosync, so systemd stops it with Corosync, but does
         * not start it again.
         */
        if (str_eq(unit, SERVICE_COROSYNC) && systemctl(j, "is-enabled", "dlm", &why) >= 0 &&
            systemctl(j, "start", "dlm", &why) < 0)
                job_log(j, "warning: can't start dlm.service: %s", why.text);
        return 0;
}

static int control(Job *j, const char *verb, const char *service, struct storaged_error *err)
{
        AUTO(freep) char *own = member_path(job_get_core(j), CONTROL);
        const Core *c = job_get_core(j);

        if (!own)
                return error_oom(err);
        if (c->paths.root[0] || member_file_exists(c, CONTROL))
                return job_run(j, (const char *[]) { own, verb, service, NULL }, TIMEOUT_S, NULL, err);
        return str_eq(verb, "start") ? start_unit(j, service, err) : systemctl(j, verb, service, err);
}

int job_service(Job *j, const char *verb, const char *service, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);
        int r;

        TRY(services_check(c, err));
        r = control(j, verb, service, &why);
        if (r < 0)
                return error_quote(err, r, &why, "can't %s %s on node '%s': %s", verb, service, c->node, why.text);
        if (str_eq(verb, "start") && str_eq(service, SERVICE_CLUSTERFS)) {
                watch_renew(c->watch);
                daemon_on_cluster_answered(c);
        }
        membership_refresh(c->members);
        return 0;
}

static const char *get_option(const char *verb)
{
        if (str_eq(verb, "show"))
                return "--property=LoadState,ActiveState,UnitFileState,Type,MainPID,ControlGroup,MemoryMax,"
                       "ExecStartPre,TimeoutStopUSec";
        if (str_eq(verb, "kill"))
                return "--signal=KILL";
        /*
         * Ignore dependencies when stopping a unit. During a shutdown, systemd would stop the unit only after storaged
         * has stopped, while storaged waits for the unit.
         */
        return str_eq(verb, "stop") ? "--job-mode=ignore-dependencies" : "--no-ask-password";
}

int job_unit(Job *j, const char *verb, const char *unit, unsigned timeout_s, char **ret_output,
             struct storaged_error *err)
{
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        const Core *c = job_get_core(j);
        AUTO(freep) char *own = member_path(c, CONTROL);
        const char *argv[] = { "systemctl", get_option(verb), verb, str_eq(verb, "reboot") ? NULL : unit, NULL };

        if (!own)
                return error_oom(err);
        if (member_file_exists(c, CONTROL)) {
                TRY(job_run(j, (const char *[]) { own, verb, unit, NULL }, timeout_s, &result, err));
        } else if (c->paths.root[0] || sd_booted() <= 0) {
                return error_set(err, -EOPNOTSUPP, MSG(CANNOT_NODE_PROVIDE, "can't %s %s on node '%s' %s: provide %s"),
                                 verb, unit, c->node,
                                 c->paths.root[0] ? "with --root" : MSG(WITHOUT_SYSTEMD, "without systemd"), own);
        } else {
                if (str_eq(verb, "start")) /* avoids the unit's rate limit, as in start_unit() */
                        (void) systemctl(j, "reset-failed", unit, err);
                TRY(job_run(j, argv, timeout_s, &result, err));
        }
        if (result.status != 0)
                return error_set(err, -EIO, "can't %s %s on node '%s': %s%s%s", verb, unit, c->node,
                                 result.previous_error, result.previous_error[0] ? " " : "", result.last_error);
        if (ret_output)
                *ret_output = result.out ? TAKE(result.out) : xstrdup("");
        return 0;
}
