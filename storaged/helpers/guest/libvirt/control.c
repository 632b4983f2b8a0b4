/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/control.h"

#include <libvirt/virterror.h>

#include "base/message.h"
#include "base/str.h"
#include "base/try.h"
#include "helpers/guest/libvirt/agent.h"
#include "wire/json-literal.h"

/*
 * Waits for an earlier suspend request whose caller has given up, and which may still be blocked on a disk. The
 * domain's state does not show such a request. But any other libvirt job queues behind it, so running one waits for it.
 */
static int await_suspension(virDomain *domain, struct storaged_error *err)
{
        virDomainMemoryStatStruct unused;
        int state = 0;

        if (virDomainGetState(domain, &state, NULL, 0) < 0 || state != VIR_DOMAIN_RUNNING)
                return 0;
        return virDomainMemoryStats(domain, &unused, 1, 0) < 0 && virGetLastErrorCode() == VIR_ERR_OPERATION_TIMEOUT
                       ? domain_fail(ACTION_MSG(TO_READ_STATE, "read the state"), err)
                       : 0;
}

/* Whether the guest has read or written a disk since its QEMU started. A migration does not carry these counters. */
static int add_disk_use(virDomain *domain, json_object *o, struct storaged_error *err)
{
        virDomainBlockStatsStruct total;

        if (virDomainBlockStats(domain, "", &total, sizeof(total)) < 0)
                return domain_fail(ACTION_MSG(TO_READ_STATE, "read the state"), err);
        JSON_SET(o, J_BOOL01("used-disks", total.rd_req > 0 || total.wr_req > 0));
        return 0;
}

/* Counts what the guest has completed on one drive. A request that has paused the guest is not counted yet. */
static int read_progress(virDomain *domain, const char *slot, json_object **ret, struct storaged_error *err)
{
        virTypedParameter stats[16] = { 0 };
        long long reads = 0, writes = 0, flushes = 0;
        int n = sizeof(stats) / sizeof(stats[0]), state, reason;

        if (virDomainBlockStatsFlags(domain, slot, stats, &n, 0) < 0 ||
            virDomainGetState(domain, &state, &reason, 0) < 0)
                return domain_fail(ACTION_MSG(TO_READ_STATE, "read the state"), err);
        (void) virTypedParamsGetLLong(stats, n, VIR_DOMAIN_BLOCK_STATS_READ_REQ, &reads);
        (void) virTypedParamsGetLLong(stats, n, VIR_DOMAIN_BLOCK_STATS_WRITE_REQ, &writes);
        (void) virTypedParamsGetLLong(stats, n, VIR_DOMAIN_BLOCK_STATS_FLUSH_REQ, &flushes);
        *ret = JSON_OBJECT(J_STRING("status", domain_state_to_string(state, reason)), J_INT("reads", reads),
                           J_INT("writes", writes + flushes));
        return 0;
}

int control_run_in_domain(virDomain *domain, const char *op, json_object *args, json_object **ret,
                          struct storaged_error *err)
{
        const char *status;
        int state, reason;
        bool is_waiting;

        if (str_eq(op, "progress"))
                return read_progress(domain, json_get_string(args, "slot") ?: "", ret, err);
        if (str_eq(op, "has-agent")) {
                *ret = JSON_OBJECT(J_BOOL01("connected", agent_may_be_connected(domain)));
                return 0;
        }
        if (str_eq(op, "suspend"))
                return virDomainSuspend(domain) < 0 ? domain_fail(ACTION_MSG(TO_PAUSE_IT, "pause it"), err) : 0;
        if (str_eq(op, "resume") && await_suspension(domain, err) < 0)
                return err->code;
        if (virDomainGetState(domain, &state, &reason, 0) < 0)
                return domain_fail(ACTION_MSG(TO_READ_STATE, "read the state"), err);
        status = domain_state_to_string(state, reason);
        is_waiting = state == VIR_DOMAIN_PAUSED &&
                     (reason == VIR_DOMAIN_PAUSED_MIGRATION || reason == VIR_DOMAIN_PAUSED_STARTING_UP);
        *ret = JSON_OBJECT(J_STRING("status", status));
        JSON_SET(*ret, J_BOOL01("arrived", state != VIR_DOMAIN_SHUTOFF && !is_waiting));
        if (json_get_bool(args, "with-disk-use", false) && state == VIR_DOMAIN_PAUSED && !is_waiting)
                TRY(add_disk_use(domain, *ret, err));
        return str_eq(op, "resume") && str_eq(status, json_get_string(args, "from")) ? domain_resume(domain, err) : 0;
}
