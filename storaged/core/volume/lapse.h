/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Releases leases that were needed only while a guest was running. */
#include "core/job/job.h"

/* Asks the holder to give up a lease that it needed only for a running guest. Returns 1 if it has, else 0. */
int job_lapse_ask(Job *j, const char *volid, struct storaged_error *err);
/*
 * Releases a lease that storaged took because it found a guest using the volume. Does not access the storage, which
 * this node may no longer have.
 */
int job_lapse_drop(Job *j, const char *volid, struct storaged_error *err);
