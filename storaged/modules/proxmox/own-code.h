/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Checks that Proxmox VE's own code, without storaged's plugin, could use the disks of a storage. */
#include "core/job/job.h"

/* Fails with the obstacle and its remedy. With `is_forced`, it only logs a warning for each obstacle. */
int job_own_code_check(Job *j, const char *storage, bool is_forced, struct storaged_error *err);
