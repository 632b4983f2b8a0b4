/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Checks, for use with job_retry(), of whether this node works as a cluster member. Both functions also create any
 * missing directories or certificates.
 */
#include "core/job/job.h"

/* Checks that this node has received the cluster's /etc/pve, and that its own directories exist there. */
int ready_check_tree(Job *j, void *unused, struct storaged_error *err);
/* Checks that this node has certificates of the cluster's authority, and that all online nodes accept its requests. */
int ready_check_certificates(Job *j, void *unused, struct storaged_error *err);
