/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Calls this node's storaged-guard, the daemon that holds the watchdog and pauses HA guests. Its rules are in
 * modules/ha-state/rules/guard.h.
 *
 * Each call is safe to repeat. A call returns -ENOTCONN if the guard does not run. It returns -ETIMEDOUT if the guard
 * hangs, in which case the guard may still carry the call out. After a call, guard_state_read() shows its effect.
 *
 * For `asked_usec`, pass the value that now_usec() had before you read the cluster's records on which the call is
 * based.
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

/*
 * Makes the guard end its pause and thaw the guests. Call this after the node's attempt to rejoin HA has resulted in
 * HA_JOIN_RESUME. On -ESTALE, the node must join again.
 */
int job_guard_resume(Job *j, uint64_t asked_usec, struct storaged_error *err);
/*
 * Makes the guard kill the frozen guests and stop feeding the watchdog. Call this after the node's attempt to rejoin HA
 * has resulted in HA_JOIN_REBOOT. The guard stays in this state until the node reboots.
 */
int job_guard_condemn(Job *j, struct storaged_error *err);

/*
 * Asks the guard for permission to start the guest `id`, and returns -EPERM if the guard refuses. The guard then treats
 * the guest as starting until job_guard_name() or job_guard_forget() is called. If the node loses the cluster
 * meanwhile, the node is reset, unless `cgroup` exists and so can be frozen instead.
 *
 * With a NULL `id`, asks whether a guest that the guard already knows may resume.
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
