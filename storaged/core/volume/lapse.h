/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Releases leases that were needed only while a guest was running. */
#include "core/job/job.h"

/*
 * Asks the node that holds the volume's lease to release it, if that node needed it only while a guest was running.
 * Returns 1 if the node has released the lease, else 0.
 */
int job_lapse_ask(Job *j, const char *volid, struct storaged_error *err);
/*
 * Releases a lease that storaged took because it found a guest using the volume. Does not access the storage, which
 * this node may no longer have.
 */
int job_lapse_drop(Job *j, const char *volid, struct storaged_error *err);
