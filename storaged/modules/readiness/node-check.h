/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Checks what would keep a guest from starting on this node's storages, or from leaving this node when it fails. */
#include "core/job/job.h"

/* Returns {"storages", "findings"} for one storage, or for all shared ones if `storage` is NULL. */
int job_readiness_of_node(Job *j, const char *storage, json_object **ret, struct storaged_error *err);
