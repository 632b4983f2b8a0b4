/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The steps that make a member a node of its own, in the order in which they are called. Each is idempotent and keeps
 * what its undo needs. `node` is the one that leaves.
 */
#include "core/job/steps.h"

/* --- on a node that stays */

/*
 * Checks that there is quorum, that all nodes are online with one version of corosync.conf, and that no renewal of keys
 * is pending.
 */
int job_isolate_check(Job *j, const char *node, struct storaged_error *err);
/* Removes the quorum device, if there is one. */
int job_isolate_remove_device(Job *j, const char *node, struct storaged_error *err);
/* Brings back the quorum device that job_isolate_remove_device() has removed. */
int job_isolate_restore_device(Job *j, const char *node, struct storaged_error *err);
/* Sets the node's votes to 0. All nodes must be online, and it must have left its lockspaces. */
int job_isolate_take_vote(Job *j, const char *node, struct storaged_error *err);
/* Gives the node its previous votes back. */
int job_isolate_return_vote(Job *j, const char *node, struct storaged_error *err);

/* --- on the node that leaves, without a cluster lock. From here on the two sides can't talk. */

/* Stops Corosync and restarts clusterfs alone. Refused while the node has a vote. */
int job_isolate_leave(Job *j, const char *node, struct storaged_error *err);
/* Undoes job_isolate_leave(). If the cluster does not take the node back, the node leaves again and this fails. */
int job_isolate_rejoin(Job *j, const char *node, struct storaged_error *err);
/* The steps of leaving and of rejoining. */
extern const Procedure isolate_way_out, isolate_way_back;
/* Drops what belongs to the cluster, with its identity and keys. */
int job_isolate_clean_node(Job *j, const char *node, struct storaged_error *err);

/* --- on a node that stays */

/* Waits until the node has left Corosync's ring. */
int job_isolate_remove_node(Job *j, const char *node, struct storaged_error *err);
/* Replaces the keys that the node knows. */
int job_isolate_renew_keys(Job *j, const char *node, struct storaged_error *err);
/* Drops the node's directory and the leases of its storages. */
int job_isolate_clean_cluster(Job *j, const char *node, struct storaged_error *err);

/* --- on Proxmox VE, the steps above change neither corosync.conf nor a service */

/* Logs the commands that the administrator has to run on Proxmox VE. */
void isolate_log_pve_steps(const Job *j, const char *node);
/* Each of these fails unless the administrator has completed the commands on that side. */
int job_isolate_check_pve_node(Job *j, const char *node, struct storaged_error *err);
int job_isolate_check_pve_cluster(Job *j, const char *node, struct storaged_error *err);
