/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Checks of this node and of the cluster: what was found, and what to do about it.
 *
 * The doctor shows the list of problems (problem/problem.h), and makes checks of its own that are too expensive for
 * each round of the alarms. To add one of these, write a function in doctor-checks.c and a row in its table. It runs in
 * a job (core/job/job.h has the rules) and may wait. Describe its codes in docs/codes.md: a test asks for them.
 */
#include "base/vec.h"
#include "core/job/job.h"
#include "core/nodes/everywhere.h"

#define DOCTOR_ROWS_MAX 64u /* of one kind; more would bury the rest */

typedef struct Doctor Doctor;
typedef struct DoctorQuestion DoctorQuestion;

struct Doctor {
        Core *core;
        Job *job;
        const char *node, *check; /* of the next row */
        const char *report;       /* the name under which its problems are remembered; or NULL */
        bool skips_shared;        /* another node examines the records that all nodes share */
        json_object *rows;
        VEC(DoctorQuestion) questions;
        char action[STORAGED_ERROR_TEXT];
        struct storaged_error err; /* with a code: the whole examination has failed */
        void (*run)(Doctor *d);
};

typedef struct DoctorCheck {
        const char *name;
        void (*run)(Doctor *d);
} DoctorCheck;

extern const DoctorCheck doctor_checks[]; /* doctor-checks.c; name NULL ends */

/*
 * Adds a row. severity: "ok", "info", "warning", "error"; code: a word in capitals that never changes its meaning;
 * object: what it is about, or NULL; action: what to do, or NULL.
 */
void doctor_row(Doctor *d, const char *severity, const char *code, const char *object, const char *action,
                const char *fmt, ...) __attribute__((format(printf, 6, 7)));

/* An action that names its objects. It lives until the next one. */
const char *doctor_action(Doctor *d, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* Whether a row has that code, and that object unless it is NULL. The list's problems come before a check of their
 * name. */
bool doctor_has_row(const Doctor *d, const char *code, const char *object);

/*
 * For a check that asks a storage, a plugin or other nodes: hand the call to a function of core that calls back. `take`
 * gets the answer after all checks have run, so that all questions wait at the same time. NULL: don't ask.
 */
typedef void (*doctor_take)(Doctor *d, const char *object, json_object *data, const struct storaged_error *err);
JobCall *doctor_ask(Doctor *d, const char *object, doctor_take take);
/* Waits for the answers to all questions asked so far. */
void doctor_take_answers(Doctor *d);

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

/* doctor-members.c */
void check_node_name(Doctor *d);
void check_reservations(Doctor *d);
void check_quorum_rules(Doctor *d);
/* The spare links of Corosync, and the quorum device: they fail without any other sign. */
void check_links(Doctor *d);
void check_network(Doctor *d); /* doctor-network.c */

/* doctor-problems.c: the rows of this node */
void doctor_examine(Doctor *d);
void doctor_examine_own(Doctor *d);
/* Of the rows of all nodes, removes those that repeat an alarm. */
void doctor_drop_repeated_alarms(Doctor *d);

/* doctor-pve.c */
void check_pve(Doctor *d);

/* doctor-ha.c */
void check_ha(Doctor *d);

/* doctor-pve-ha.c */
void check_pve_ha(Doctor *d);
/* doctor-groups.c */
void check_group_protection(Doctor *d);
/* doctor-thin.c */
void check_thin_nodes(Doctor *d);

/* doctor-guests.c */
void check_guests(Doctor *d);

/* doctor-cluster.c: GET on all nodes that are online. */
void doctor_ask_nodes(Job *j, const char *path, Answers *ret);
/* Adds the rows of each node's own checks. A job_part whose data is the Doctor. */
int doctor_examine_nodes(Job *j, void *data, struct storaged_error *err);

/* doctor-since.c */
bool doctor_is_problem(json_object *row);
void doctor_annotate(Doctor *d);

/* Runs `run` in a job and answers with its rows. */
void doctor_begin(Core *c, void (*run)(Doctor *d), reply_fn fn, void *userdata);

/* --- for the API */
/* Reply: [{"node", "check", "severity", "code", "object"?, "summary", "action"?}] of this node. */
void doctor_run(Core *c, reply_fn fn, void *userdata);
/* The same without the records that all nodes share. */
void doctor_run_own(Core *c, reply_fn fn, void *userdata);
/* The same of all nodes, and what only comparing them shows: clocks, versions, what their storages reach. */
void doctor_run_all(Core *c, reply_fn fn, void *userdata);
/* doctor-upgrade.c: such rows; with a warning or an error among them, no node should restart its daemons now. */
void doctor_run_upgrade(Core *c, reply_fn fn, void *userdata);
/* work-list.c: the unfinished work (job/work.h) of the cluster, or that whose journals are on this node. */
void work_query(Core *c, bool is_cluster, reply_fn fn, void *userdata);
/* locks-view.c: [{name, local?, node?, reason?, held_for?, age?, waiting}]; no node: another program holds the lock. */
void locks_query(Core *c, reply_fn fn, void *userdata);
/*
 * [{"time", "path"}], oldest first: what clusterfs has set aside on this node, because the node had changed it while it
 * was cut off from the majority. New reference, NULL: out of memory.
 */
json_object *conflicts_to_json(const Paths *paths);
/* {"time": seconds since 1970 with fraction, "version"}; new reference, NULL: out of memory. */
json_object *doctor_clock_to_json(void);
