/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The list of problems, for the API. */
#include "core/job/job.h"

/* Returns the problems that this node knows of, as problem_to_json(). It waits for no storage. */
int job_list_problems(Job *j, json_object **ret, struct storaged_error *err);
/* Returns the findings of the storage's plugin, and its problems. */
int job_storage_health(Job *j, const char *storage, json_object **ret, struct storaged_error *err);

/* Refreshes the facts that the checks use, for one storage, or for all if `storage` is NULL. */
void job_problems_refresh(Job *j, const char *storage);
