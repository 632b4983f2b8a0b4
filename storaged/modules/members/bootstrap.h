/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * This node enters a cluster, a new one or an existing one. The plan is also the journal:
 *   corosync_conf, corosync_authkey   what to install (wire/protocol/join.h)
 *   votes, timeout, force             the command's parameters
 *   backup                            only for a join: where the old tree is kept
 */
#include "core/job/background-task.h"
#include "core/job/steps.h"

#define BOOTSTRAP_STATE_DIR "/var/lib/storaged/clusterfs"

/* Makes the checks that create and join have in common. Changes nothing. */
int job_bootstrap_check(Job *j, struct storaged_error *err);
/*
 * Runs the steps that create or join a cluster, as `plan` describes. If a step fails before the node has received the
 * cluster's /etc/pve, the node's previous state is restored.
 */
int job_bootstrap_run(Job *j, json_object *plan, struct storaged_error *err);
/* When storaged starts, continues creating or joining a cluster if a crash has interrupted that. */
extern const BackgroundTask bootstrap_background_task;

/*
 * The steps of create and join, whose `data` is the plan. The `detail` of a final step tells the user how to finish it.
 */
extern const Procedure create_procedure, join_procedure;
