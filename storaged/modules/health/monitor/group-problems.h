/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The problems of a volume group that a storage's worker can't see, because it has only its own devices on one node. */
#include "core/config/config.h"
#include "core/job/job.h"
#include "core/problem/problem.h"

/* Asks the nodes which volumes they have open, and again from time to time while two have the same. NULL: all. */
void job_open_volumes_read(Job *j, const char *storage);
/* Adds what is known about the storage's volume group, without waiting. */
void problems_of_group(Problems *list, const StorageConfig *s);
