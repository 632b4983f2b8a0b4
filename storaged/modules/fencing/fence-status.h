/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What `pvesm fencing list`, the doctor and the alarms say about fencing. */
#include "core/problem/problem.h"

/* The reply of GET /cluster/fence. */
void fence_status_query(Core *c, reply_fn fn, void *userdata);
/* Reports the fenced nodes as problems. Waits for the cluster directory. */
void problems_of_fences(Problems *list);
