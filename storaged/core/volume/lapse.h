/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Leases that were needed only while a guest ran. */
#include "core/job/job.h"

/* 1 if its holder needed the volume only while a guest ran there, and has now given it up; else 0. */
int job_lapse_ask(Job *j, const char *volid, struct storaged_error *err);
/* Gives up a lease that has followed a guest, without asking the storage, which this node may no longer have. */
int job_lapse_drop(Job *j, const char *volid, struct storaged_error *err);
