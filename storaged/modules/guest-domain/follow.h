/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Takes and releases leases as running guests open and close volumes. */
#include "core/job/background-task.h"
#include "core/problem/problem.h"
#include "modules/guest/inventory.h"

/*
 * Updates the leases of libvirt's guests when their disks change at run time. libvirt's hook handles a guest's start
 * and end.
 */
extern const BackgroundTask follow_background_task;

void follow_end(Core *c);
/*
 * Reports the guests that have a disk whose lease another node holds, as after a takeover by force. A hot-plugged disk
 * is taken away instead; see hot-plug/removal.h.
 */
void follow_report_conflicts(Problems *list);
/*
 * Takes the lock for changing the guest's leases. Without the lock, a lease could be taken just after the guest has
 * ended.
 */
int job_lock_leases(Job *j, const Guest *g, ClusterLock **ret, struct storaged_error *err);

/*
 * Checks the leases of a running guest whose start no hook has reported to storaged. Returns 1 if the guest lacked a
 * lease, else 0. Unless `followed` is NULL, takes the missing leases that are free, and appends their volumes to that
 * list.
 */
int job_follow_guest(Job *j, Guest *g, StrList *followed, struct storaged_error *err);
/* Releases the leases of the `volids` that no guest uses any more, and appends the others to *ret_kept. */
int job_follow_ends(Job *j, const Inventory *running, json_object *volids, StrList *ret_kept,
                    struct storaged_error *err);

/* 1 if this running domain may get a lease that it lacks, else 0. */
int job_domain_may_take_leases(Job *j, const char *name, struct storaged_error *err);
