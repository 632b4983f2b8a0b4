/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Checks for job_retry(): whether this node works as a member. Both create what is missing. */
#include "core/job/job.h"

/* Checks that this node has the cluster's tree, with its own directories in it. */
int ready_check_tree(Job *j, void *unused, struct storaged_error *err);
/* Checks that this node has certificates of the cluster's authority, and that all online nodes accept its requests. */
int ready_check_certificates(Job *j, void *unused, struct storaged_error *err);
