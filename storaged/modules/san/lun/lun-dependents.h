/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Protects the storages that are on the LUNs of an iSCSI or NVMe storage. */
#include "core/job/job.h"
#include "core/storage/definition.h"

/* Fails with -EBUSY if the change would log a node out of a target that an enabled storage of that node is on. */
int job_lun_check_dependents(Job *j, const Defining *d, struct storaged_error *err);
