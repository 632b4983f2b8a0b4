/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reports the problems of a volume group that the storage's worker process can't detect, because the worker sees only
 * that storage's devices, and only on one node.
 */
#include "core/config/config.h"
#include "core/job/job.h"
#include "core/problem/problem.h"

/*
 * Asks the nodes which volumes of the storage (NULL: of all storages) they have open. Repeats that from time to time
 * while two nodes have the same volume open.
 */
void job_open_volumes_read(Job *j, const char *storage);
/* Adds what is known about the storage's volume group, without waiting. */
void problems_of_group(Problems *list, const StorageConfig *s);
