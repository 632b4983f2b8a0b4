/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Leases follow what guests have open. */
#include "core/job/background-task.h"
#include "core/problem/problem.h"
#include "modules/guest/inventory.h"

/* For libvirt's guests: the hook covers their start and end, and this background task the time between. */
extern const BackgroundTask follow_background_task;

void follow_end(Core *c);
/* Reports the guests that have a disk which another node holds. libvirt asks nobody before a hot plug. */
void follow_report_conflicts(Problems *list);
/* Whoever changes the guest's leases holds this. Otherwise one could be taken just after the guest has ended. */
int job_lock_leases(Job *j, const Guest *g, ClusterLock **ret, struct storaged_error *err);

/*
 * For any other running guest: 1 if it has lacked a lease, else 0. Unless `followed` is NULL, it gets those that are
 * free, and their volumes are added there.
 */
int job_follow_guest(Job *j, Guest *g, StrList *followed, struct storaged_error *err);
/* Releases those of such `volids` that no guest uses any more, and appends the others to *ret_kept. */
int job_follow_ends(Job *j, const Inventory *running, json_object *volids, StrList *ret_kept,
                    struct storaged_error *err);

/* 1 if this running domain may get a lease that it lacks, else 0. */
int job_domain_may_take_leases(Job *j, const char *name, struct storaged_error *err);
