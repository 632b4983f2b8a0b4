/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What `pvesm fencing list`, the doctor and the alarms say about fencing. */
#include "core/job/job.h"
#include "core/problem/problem.h"

/* Makes the answer of GET /cluster/fence. */
int job_fence_status(Job *j, json_object **ret, struct storaged_error *err);
/* Reports the fenced nodes as problems. Waits for the cluster directory. */
void problems_of_fences(Problems *list);
