/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Leases follow what libvirt's guests have open: the hook covers their start and end, and this duty the time between.
 */
#include "core/job/duty.h"
#include "wire/guest.h"

extern const Duty follow_duty;

void follow_end(Core *c);
/* Whoever changes the guest's leases holds this. Otherwise one could be taken just after the guest has ended. */
int job_lock_leases(Job *j, const Guest *g, ClusterLock **ret, struct storaged_error *err);
