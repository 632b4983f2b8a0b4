/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Examines this node or the whole cluster with the checks of all modules, and declares this module's own checks. */
#include "core/nodes/everywhere.h"
#include "core/problem/doctor.h"

/* doctor-checks.c; a check without a name ends the table */
extern const DoctorCheck health_doctor_checks[];

/* doctor-files.c: what is in the cluster directory */
void check_cluster_directory(Doctor *d);
void check_locks(Doctor *d);
void check_leases(Doctor *d);
void check_tickets(Doctor *d);
void check_luns(Doctor *d);

/* work-list.c */
void check_records(Doctor *d);
void check_work_before_upgrade(Doctor *d);

/* doctor-config.c */
void check_config(Doctor *d);

void check_network(Doctor *d); /* doctor-network.c */

/* doctor-problems.c: the rows of this node */
void doctor_examine(Doctor *d);
void doctor_examine_own(Doctor *d);
/* Of the rows of all nodes, removes those that repeat an alarm. */
void doctor_drop_repeated_alarms(Doctor *d);

/* doctor-guests.c */
void check_guests(Doctor *d);

/* doctor-cluster.c: GET on all nodes that are online. */
void doctor_ask_nodes(Job *j, const char *path, Answers *ret);
/* Adds the rows of each node's own checks. A job_part whose data is the Doctor. */
int doctor_examine_nodes(Job *j, void *data, struct storaged_error *err);

/* --- for the API */
/* Reply: [{"node", "check", "severity", "code", "object"?, "summary", "action"?}] of this node. */
void doctor_run(Core *c, reply_fn fn, void *userdata);
/* Like doctor_run(), but skips the records that all nodes share. */
void doctor_run_own(Core *c, reply_fn fn, void *userdata);
/* Examines all nodes, and compares their clocks, their versions, and what their storages reach. */
void doctor_run_all(Core *c, reply_fn fn, void *userdata);
/*
 * Replies with rows like doctor_run(). With a warning or an error among them, no node should restart its daemons now.
 */
void doctor_run_upgrade(Core *c, reply_fn fn, void *userdata);
/* work-list.c: the unfinished work (job/work.h) of the cluster, or that whose journals are on this node. */
void work_query(Core *c, bool is_cluster, reply_fn fn, void *userdata);
/*
 * [{"time", "path"}], oldest first: what clusterfs has set aside on this node, because the node had changed it while it
 * was cut off from the majority. New reference, NULL: out of memory.
 */
json_object *conflicts_to_json(const Paths *paths);
/* {"time": seconds since 1970 with fraction, "version"}; new reference, NULL: out of memory. */
json_object *doctor_clock_to_json(void);
