/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Passes the watchdog between storaged and storaged-guard. The open descriptor is handed over, so the device always has
 * an owner. The guard's state says which process that is.
 */
#include "modules/fencing/guard-watchdog.h"

#include <fcntl.h>

#include "base/try.h"
#include "cluster/membership.h"
#include "modules/fencing/upkeep.h"
#include "modules/ha-state/rules/guard.h"

int job_guard_arm(Job *j, const char *device, unsigned timeout_s, unsigned *ret_timeout_s, struct storaged_error *err)
{
        const GuardRequest q = { .op = GUARD_OP_ARM, .device = (char *) device, .timeout_s = timeout_s };
        Core *c = job_get_core(j);
        AUTO(closep) int fd = -EBADF;
        AUTO_JSON *answer = NULL;
        int r;

        if (timeout_s > 0)
                TRY(ha_guard_check_timeout(timeout_s, membership_get_stall_usec(c->members), err));
        if (fencing_get_fd_for_guard(c) >= 0 && (fd = fcntl(fencing_get_fd_for_guard(c), F_DUPFD_CLOEXEC, 3)) < 0)
                return error_set(err, -errno,
                                 MSG(CANNOT_PASS_WATCHDOG_STORAGED, "can't pass the watchdog to storaged-guard: %m"));
        r = job_guard_call(j, &q, fd, &answer, err);
        fencing_follow_guard(c);
        if (r < 0)
                return r;
        *ret_timeout_s = (unsigned) json_get_uint(answer, "timeout", 0);
        /* Check the timeout that the driver has actually set, because it may have rounded the value up. */
        if (*ret_timeout_s > c->gone_after_s)
                return error_set(err, -ERANGE,
                                 MSG(WATCHDOG_TAKES_MORE_THAN_GONE,
                                     "the watchdog %s takes %u s, more than --gone-after: lower watchdog-timeout"),
                                 device, *ret_timeout_s);
        return 0;
}

int job_guard_retire(Job *j, struct storaged_error *err)
{
        int r = job_guard_call(j, &(GuardRequest) { .op = GUARD_OP_RETIRE }, -EBADF, NULL, err);

        fencing_follow_guard(job_get_core(j));
        return r;
}
