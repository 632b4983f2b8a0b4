/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The alarms of the cluster: evaluated in each round, recorded in ledgers (ledger.h), and sent. */
#include "core/job/job.h"

typedef struct Monitor Monitor;

typedef struct Alarms {
        json_object *shared; /* the cluster's ledger as it was last read */
        /*
         * The local ledger. On a single node it has all alarms. In a cluster it has only those that explain why the
         * cluster's ledger can't be accessed.
         */
        json_object *local;
        json_object *suspects; /* the problems found in every round since a time: {id: CLOCK_MONOTONIC} */
        struct storaged_error read_error, write_error; /* the errors of reading and writing the cluster's ledger */
        bool is_overflowing;
        bool is_sending; /* notifications are being sent. A stop should wait, or the next daemon sends them again */
} Alarms;

/* Reads the local ledger. 0 or -ENOMEM. */
int alarms_init(Monitor *m);
/* Frees the ledgers; it saves nothing. */
void alarms_deinit(Alarms *a);
/* Whether this node reports an open alarm, and so has to go on checking until the alarm ends. */
bool alarms_are_open(const Monitor *m);
/* Forgets since when each problem was seen. While monitoring is paused, it is unknown whether a problem persists. */
void alarms_forget_suspects(Monitor *m);
/* The reply of GET /cluster/alarms from what is known. New reference; NULL: out of memory. */
json_object *alarms_to_json(const Monitor *m);

/* Reads the cluster's ledger. After a failure, the previous copy stays. */
void job_alarms_read(Job *j);
/* Runs the checks, raises and ends alarms, and sends what is due. */
int job_alarms_update(Job *j, struct storaged_error *err);
/* Notes who has acknowledged an alarm, and notifies the targets. Fails with -ENOENT if the alarm is not open. */
int job_alarms_acknowledge(Job *j, const char *id, const char *user, struct storaged_error *err);
