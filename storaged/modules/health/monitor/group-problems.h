/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The problems of a volume group that a storage's worker can't see, because it has only its own devices on one node. */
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
