/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The checks for problems (problem/problem.h) that use only what the daemon already knows, and so never wait. */
#include "core/config/config.h"
#include "core/problem/problem.h"

/* Reports offline nodes and a lack of quorum (node-problems.c). */
void problems_of_members(Problems *list);
void problems_of_releases(Problems *list);
/* Reports failures of the cluster file system, and of reading or writing the record of alarms in it. */
void problems_of_cluster_directory(Problems *list);
/* Reports this node's certificates that expire soon. */
void problems_of_certificates(Problems *list);
/* Reports worker processes that hang, and limits on workers that have been reached. */
void problems_of_workers(Problems *list);

/* Reports the problems of all storages (storage-problems.c). */
void problems_of_storages(Problems *list);
/* Reports the problems of one storage. */
void problems_of_storage(Problems *list, const StorageConfig *s);
/* Whether the storage's usage has reached the limit of the alarm. */
bool storage_is_nearly_full(Core *c, const StorageConfig *s);

/* Formats a time as a day in UTC, such as "2026-12-31". */
const char *problems_format_day(Problems *list, int64_t when);
