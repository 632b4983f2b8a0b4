/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The problems of all nodes, as rows of the type DoctorFinding (docs/reference/api.md). */
#include "core/job/job.h"

/* Replies within a second. A node that is slower is represented by its last answer, and by a problem of its own. */
void problems_query_all(Core *c, reply_fn fn, void *userdata);
/* The same for a job. The rows are shared, and must not be changed. */
int job_problems_of_cluster(Job *j, json_object **ret, struct storaged_error *err);
/* Appends a problem to the array `rows`, unless another node's report of the same problem is there already. */
void problems_append_once(json_object *rows, json_object *problem);
/* Returns a new array of the problems whose member `key`, such as "guest", names `object`. Each is in it only once. */
json_object *problems_select(json_object *rows, const char *key, const char *object);
