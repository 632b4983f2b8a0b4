/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The storages that are on the LUNs of a storage with sessions. */
#include "core/job/job.h"
#include "core/storage/definition.h"

/* -EBUSY if the change would log a node out below a storage that stays enabled there. */
int job_lun_check_dependents(Job *j, const Defining *d, struct storaged_error *err);
