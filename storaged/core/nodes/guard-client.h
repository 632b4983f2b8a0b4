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
/*
 * Sends a request to the guard, with the borrowed `fd` unless that is -EBADF. `ret` may be NULL. To arm the watchdog,
 * use modules/fencing/guard-watchdog.h.
 */
int job_guard_call(Job *j, const GuardRequest *q, int fd, json_object **ret, struct storaged_error *err);

/*
 * Tells the guard whether all storages in use can fence this node. The flag is false after a boot. Clear it before a
 * volume on another storage is activated.
 */
int job_guard_set_fenceable(Job *j, bool can_be_fenced, struct storaged_error *err);

/* Ends the guard's pause and thaws the guests, after HA_JOIN_RESUME. On -ESTALE the node must join again. */
int job_guard_resume(Job *j, uint64_t asked_usec, struct storaged_error *err);
/*
 * Makes the guard kill the frozen guests and stop feeding the watchdog, after HA_JOIN_REBOOT. Only a reboot ends this.
 */
int job_guard_condemn(Job *j, struct storaged_error *err);

/*
 * Asks the guard whether a guest may start, or returns -EPERM. The start of `id` is then in progress until
 * job_guard_name() or job_guard_forget(). If the node loses the cluster meanwhile, it is reset, unless `cgroup` exists
 * and so can be frozen. A NULL `id` asks whether a guest that the guard already knows may resume.
 */
int job_guard_admit(Job *j, const char *id, const char *cgroup, uint64_t asked_usec, struct storaged_error *err);
/*
 * Tells the guard that a guest runs as `pid`, or, if that is 0, in `cgroup`. During a pause the guest is frozen at
 * once. Returns -ESRCH if there is no such process. The guard forgets a process when it ends, but a control group only
 * on request.
 */
int job_guard_name(Job *j, const char *id, pid_t pid, const char *cgroup, struct storaged_error *err);
/*
 * Makes the guard forget a guest that has ended, failed to start, or left HA. Returns -EBUSY while the guest is frozen:
 * then kill the guest, or repeat the call after the pause.
 */
int job_guard_forget(Job *j, const char *id, struct storaged_error *err);
