/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The steps that turn a cluster member into a standalone node, in the order in which they are called. Each step is
 * idempotent, and saves what its undo needs. `node` is the node that leaves.
 */
#include "core/job/steps.h"

/* --- steps that a remaining node runs before the node leaves */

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

/* --- steps that the leaving node runs, without a cluster lock. From here on it can't reach the cluster. */

/* Stops Corosync and restarts clusterfs alone. Refused while the node has a vote. */
int job_isolate_leave(Job *j, const char *node, struct storaged_error *err);
/* Undoes job_isolate_leave(). If the cluster does not take the node back, the node leaves again and this fails. */
int job_isolate_rejoin(Job *j, const char *node, struct storaged_error *err);
/* The steps of leaving and of rejoining. */
extern const Procedure isolate_way_out, isolate_way_back;
/* Removes the cluster's files from the node that has left, including the cluster's identity and keys. */
int job_isolate_clean_node(Job *j, const char *node, struct storaged_error *err);

/* --- steps that a remaining node runs after the node has left */

/* Waits until the node has left Corosync's ring, and then removes the node from corosync.conf. */
int job_isolate_remove_node(Job *j, const char *node, struct storaged_error *err);
/* Replaces the keys that the node knows. */
int job_isolate_renew_keys(Job *j, const char *node, struct storaged_error *err);
/* Removes from the cluster the departed node's directory, and the leases on the storages that left with the node. */
int job_isolate_clean_cluster(Job *j, const char *node, struct storaged_error *err);

/* --- on Proxmox VE, the steps above change neither corosync.conf nor a service */

/* Logs the commands that the administrator has to run on Proxmox VE. */
void isolate_log_pve_steps(const Job *j, const char *node);
/*
 * These functions fail unless the administrator has run the Proxmox VE commands for the separation, on the leaving node
 * and in the cluster respectively.
 */
int job_isolate_check_pve_node(Job *j, const char *node, struct storaged_error *err);
int job_isolate_check_pve_cluster(Job *j, const char *node, struct storaged_error *err);
