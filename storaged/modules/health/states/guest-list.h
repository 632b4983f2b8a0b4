/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Lists the guests of the whole cluster, each with its status (guest-states.h). */
#include "core/job/job.h"

/*
 * *ret is a new ClusterGuests (docs/reference/api.md), without the guests' problems. With `is_thorough`, it waits for
 * all nodes, and they also list the layers of their guests' disks. Otherwise a slow node is represented by its last
 * answer.
 */
int job_list_cluster_guests(Job *j, bool is_thorough, json_object **ret, struct storaged_error *err);
