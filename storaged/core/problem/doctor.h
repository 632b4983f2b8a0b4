/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Checks of this node and of the cluster: what was found, and what to do about it.
 *
 * The doctor shows the list of problems (problem/problem.h), and makes checks of its own that are too expensive for
 * each round of the alarms. To add one of these, write a function and a row in your module's descriptor. It runs in
 * a job (core/job/job.h has the rules) and may wait. Describe its codes in docs/reference/codes.md: a test asks for
 * them.
 */
#include "base/vec.h"
#include "core/job/job.h"
#include "core/problem/problem.h"

#define DOCTOR_ROWS_MAX 64u /* of one kind; more would bury the rest */

typedef struct Doctor Doctor;
typedef struct DoctorQuestion DoctorQuestion;

struct Doctor {
        Core *core;
        Job *job;
        const char *node, *check; /* of the next row */
        const char *report;       /* the name under which its problems are remembered; or NULL */
        const char *storage;      /* the only storage that job_doctor_about() is to examine; or NULL */
        bool skips_shared;        /* another node examines the records that all nodes share */
        Problems problems;        /* checks report here, with problem_add() */
        json_object *rows;        /* these problems and those of other nodes, as JSON */
        VEC(DoctorQuestion) questions;

        struct storaged_error err; /* with a code: the whole examination has failed */
};

typedef struct DoctorCheck {
        const char *name;
        void (*run)(Doctor *d);
        int order; /* checks run, and are shown, in ascending order */
} DoctorCheck;

/* A short form of problem_add() that can name no objects. Only the files of the first release use it. */
void doctor_row(Doctor *d, const char *severity, const char *code, const char *object, const char *action,
                const char *fmt, ...) __attribute__((format(printf, 6, 7)));

#define doctor_action(d, ...) problem_text(&(d)->problems, __VA_ARGS__)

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

#define DOCTOR_FS_ADVICE PUBLIC_MSG(DO_READ_CLUSTERFS_LOG, "see the log of the cluster file system")
/* Calls `run` with job_in_io_thread(), where it may add rows. A failure becomes a row that names `what`. */
void doctor_read_files(Doctor *d, const char *what, int (*run)(Core *c, void *data, struct storaged_error *err),
                       void *data);

/* doctor-since.c */
bool doctor_is_problem(json_object *row);
void doctor_annotate(Doctor *d);

/* Calls `run`, waits for the answers to its questions, and returns the rows. */
int job_doctor(Job *j, void (*run)(Doctor *d), json_object **ret, struct storaged_error *err);
/* Like job_doctor(), but passes `storage` to `run`, as Doctor.storage. */
int job_doctor_about(Job *j, const char *storage, void (*run)(Doctor *d), json_object **ret,
                     struct storaged_error *err);
