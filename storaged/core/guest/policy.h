/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * How the cluster resumes guests: {"auto": 0 or 1, "order", "skip": guests separated by commas, "delay": seconds
 * between two guests}.
 */
#include "core/job/job.h"

int job_read_policy(Job *j, json_object **ret, struct storaged_error *err);
/* Stores the members of `changes` (borrowed; may be empty or NULL), and replies with the policy. */
void policy_update(Core *c, json_object *changes, reply_fn fn, void *userdata);
