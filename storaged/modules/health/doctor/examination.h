/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Examines this node or the whole cluster with the checks of all modules, and declares this module's own checks. */
#include "core/nodes/everywhere.h"
#include "core/problem/doctor.h"

/* This module's checks for the doctor (doctor-checks.c). An entry without a name ends the table. */
extern const DoctorCheck health_doctor_checks[];

/* Checks the contents of the cluster directory (doctor-files.c). */
void check_cluster_directory(Doctor *d);
void check_locks(Doctor *d);
void check_leases(Doctor *d);
void check_tickets(Doctor *d);

/* Reports damaged records and work that is stuck (work-list.c). */
void check_records(Doctor *d);
void check_work_before_upgrade(Doctor *d);

/* Reports the lines in configuration files that have no effect (doctor-config.c). */
void check_config(Doctor *d);

void check_network(Doctor *d); /* Checks the network connections to the other nodes (doctor-network.c). */

/* Runs all checks of this node, and adds their findings as rows (doctor-problems.c). */
void doctor_examine(Doctor *d);
void doctor_examine_own(Doctor *d);
/* Removes the rows that only repeat an alarm from the combined findings of all nodes. */
void doctor_drop_repeated_alarms(Doctor *d);

/*
 * Checks that the volumes of this node's guests exist, and that this node holds those that they write to
 * (doctor-guests.c).
 */
void check_guests(Doctor *d);

/*
 * Warns of local storages whose data other nodes reach (doctor-cluster.c). `is_declared` selects those with an explicit
 * `shared 0`, which nothing protects, so that the examination of a single node reports them, too.
 */
void check_unshared(Doctor *d, bool is_declared);
/* Sends a GET request for `path` to all online nodes, and collects their answers (doctor-cluster.c). */
void doctor_ask_nodes(Job *j, const char *path, Answers *ret);
/* Adds the findings of each node's own checks. This function has the type job_part, and `data` is the Doctor. */
int doctor_examine_nodes(Job *j, void *data, struct storaged_error *err);

/* --- the entry points that the API's routes call */
/* Examines this node. The reply is [{"node", "check", "severity", "code", "object"?, "summary", "action"?}]. */
void doctor_run(Core *c, reply_fn fn, void *userdata);
/* Like doctor_run(), but skips the records that all nodes share. */
void doctor_run_own(Core *c, reply_fn fn, void *userdata);
/* Examines all nodes, and compares their clocks, their versions, and what their storages reach. */
int job_examine_cluster(Job *j, json_object **ret, struct storaged_error *err);
/*
 * Checks whether the daemons may be restarted for an upgrade, and returns rows like doctor_run(). If any row is a
 * warning or an error, no node should restart its daemons now.
 */
int job_check_upgrade(Job *j, json_object **ret, struct storaged_error *err);
/*
 * Returns the unfinished work (job/work.h) of the whole cluster. Without `is_cluster`, lists only the work that is
 * recorded in this node's own journals. Defined in work-list.c.
 */
int job_list_work(Job *j, bool is_cluster, json_object **ret, struct storaged_error *err);
/*
 * Lists the files that clusterfs has set aside because this node changed them while it was cut off from the majority.
 * Returns a new array [{"time", "path"}], oldest first, or NULL if out of memory.
 */
json_object *conflicts_to_json(const Paths *paths);
/*
 * Returns this node's clock and version as a new object {"time": fractional seconds since 1970, "version"}, or NULL if
 * out of memory.
 */
json_object *doctor_clock_to_json(void);
