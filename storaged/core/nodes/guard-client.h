/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Calls to this node's storaged-guard, whose rules are in modules/ha-state/rules/guard.h. Each may be repeated.
 * -ENOTCONN: the guard does not run; -ETIMEDOUT: it hangs, and may still carry the call out. After a call,
 * guard_state_read() shows its effect. `asked_usec` is now_usec() from before the records were read.
 */
#include "core/job/background-task.h"
#include "wire/protocol/guard-protocol.h"

/* Runs the background task whenever the guard's state changes, as when it pauses the guests. The caller frees *ret. */
int guard_watch(Core *c, const BackgroundTask *d, sd_event_source **ret, struct storaged_error *err);
/* `fd` is borrowed, or -EBADF; `ret` may be NULL. To arm the watchdog, use modules/fencing/guard-watchdog.h. */
int job_guard_call(Job *j, const GuardRequest *q, int fd, json_object **ret, struct storaged_error *err);

/* HaGuardFacts.can_be_fenced; false after a boot. Clear it before a volume on another storage is activated. */
int job_guard_set_fenceable(Job *j, bool can_be_fenced, struct storaged_error *err);

/* After HA_JOIN_RESUME: ends the pause, and thaws the guests. -ESTALE: join again. */
int job_guard_resume(Job *j, uint64_t asked_usec, struct storaged_error *err);
/* After HA_JOIN_REBOOT: kills the guests without a thaw, and no longer feeds the watchdog. Only a boot ends that. */
int job_guard_condemn(Job *j, struct storaged_error *err);

/*
 * The guard's consent, for the gate. -EPERM: refused. With an `id`, a start is in progress from now on, until
 * job_guard_name() or job_guard_forget(): if the node loses the cluster meanwhile it is reset, unless `cgroup` exists
 * and so can be frozen. `id` NULL: a guest that the guard has already is to resume.
 */
int job_guard_admit(Job *j, const char *id, const char *cgroup, uint64_t asked_usec, struct storaged_error *err);
/*
 * The guest runs as `pid`, or (pid 0) in `cgroup`. During a pause it is frozen at once. -ESRCH: no such process. The
 * guard forgets a process when it ends, and a control group only when it is told to.
 */
int job_guard_name(Job *j, const char *id, pid_t pid, const char *cgroup, struct storaged_error *err);
/* It has ended, failed to start, or is released. -EBUSY: it is frozen; kill it, or repeat this after the pause. */
int job_guard_forget(Job *j, const char *id, struct storaged_error *err);
