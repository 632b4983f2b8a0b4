/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * This node enters a cluster, a new one or an existing one. The plan is also the journal:
 *   corosync_conf, corosync_authkey   what to install (wire/join.h)
 *   votes, timeout, force             the command's parameters
 *   backup                            only for a join: where the old tree is kept
 */
#include "core/job/job.h"

#define BOOTSTRAP_STATE_DIR "/var/lib/storaged/clusterfs"

/* What create and join both refuse. Changes nothing. */
int job_bootstrap_check(Job *j, struct storaged_error *err);
/* If it fails before the node has the cluster's tree, the node is put back. */
int job_bootstrap_run(Job *j, json_object *plan, struct storaged_error *err);
/* At the start of storaged: continues what a crash has interrupted. */
void bootstrap_resume(Core *c);

/* --- entry-steps.c; all are idempotent, and their `data` is the plan */

typedef struct BootstrapStep {
        const char *name, *text;
        job_part run;
        const char *remedy; /* once the node is a member, a failure undoes nothing: this finishes the step */
        bool is_retried;    /* until the plan's timeout */
} BootstrapStep;

/* They end with name NULL. */
extern const BootstrapStep create_steps[], join_steps[];
int bootstrap_undo(Job *j, json_object *plan, struct storaged_error *err);
