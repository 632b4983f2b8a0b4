/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Evaluates the cluster's alarms in each periodic check, stores them (ledger.h), and sends their notifications. */
#include "core/job/job.h"

typedef struct Monitor Monitor;

typedef struct Alarms {
        json_object *shared; /* the cluster's stored list of alarms, as it was last read */
        /*
         * This node's own list of alarms. On a single node it has all alarms. In a cluster it has only those that
         * explain why the cluster's list can't be accessed.
         */
        json_object *local;
        /* Since when each problem has been found without a break: {id: time on CLOCK_MONOTONIC}. */
        json_object *suspects;
        struct storaged_error read_error, write_error; /* the errors of accessing the cluster's list of alarms */
        uint64_t problems; /* a fingerprint of the problems that the last checks have found */
        bool is_overflowing;
        /*
         * Notifications are being sent. storaged should not stop meanwhile, or it sends them again after its restart.
         */
        bool is_sending;
} Alarms;

/* Reads this node's stored list of alarms. Returns 0 or -ENOMEM. */
int alarms_init(Monitor *m);
/* Frees the lists of alarms without saving them. */
void alarms_deinit(Alarms *a);
/* Whether any alarm is open, as far as this node knows. */
bool alarms_are_open(const Alarms *a);
/* Schedules reading the cluster's alarms into memory, after their file has changed. */
void alarms_request_reading(Monitor *m);
/*
 * Builds the reply of GET /cluster/alarms from the alarms in memory. Returns a new reference, or NULL if out of memory.
 */
json_object *alarms_to_json(const Monitor *m);

/* Reads the cluster's stored list of alarms. After a failure, the previous copy stays in use. */
void job_alarms_read(Job *j);
/* Runs the checks, and raises and ends alarms. With `may_send`, it also sends the notifications that are due. */
int job_alarms_update(Job *j, bool may_send, struct storaged_error *err);
/* Notes who has acknowledged an alarm, and notifies the targets. Fails with -ENOENT if the alarm is not open. */
int job_alarms_acknowledge(Job *j, const char *id, const char *user, struct storaged_error *err);
