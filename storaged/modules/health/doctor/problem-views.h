/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The list of problems, for the API. */
#include "core/job/job.h"

/* Reply: the problems that this node knows of, as problem_to_json(). It waits for no storage. */
void problems_query(Core *c, reply_fn fn, void *userdata);
/* Replies with the problems of all nodes that are online. */
void problems_query_all(Core *c, reply_fn fn, void *userdata);
/* Reply: the findings of the storage's plugin, and its problems. */
void health_query(Core *c, const char *storage, reply_fn fn, void *userdata);

/* Refreshes the facts that the checks use, for one storage, or for all if `storage` is NULL. */
void job_problems_refresh(Job *j, const char *storage);
