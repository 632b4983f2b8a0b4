/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Leases that were needed only while a guest ran. */
#include "core/job/job.h"

/* Asks the holder to give up a lease that it needed only for a running guest. Returns 1 if it has, else 0. */
int job_lapse_ask(Job *j, const char *volid, struct storaged_error *err);
/* Gives up a lease that has followed a guest, without asking the storage, which this node may no longer have. */
int job_lapse_drop(Job *j, const char *volid, struct storaged_error *err);
