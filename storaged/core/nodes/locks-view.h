/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shows the cluster locks of all nodes. */
#include "core/job/job.h"

/*
 * Lists the cluster locks as [{name, local?, node?, reason?, held_for?, age?, waiting}]. An entry
 * without `node` is a lock that another program holds.
 */
int job_list_cluster_locks(Job *j, json_object **ret, struct storaged_error *err);
