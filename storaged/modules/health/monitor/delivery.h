/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Sends a notification to a mail server, webhook or script. Each delivery runs in a separate process. */
#include "core/job/job.h"
#include "core/problem/doctor.h"
#include "core/problem/problem.h"

typedef struct Delivery {
        char *helper_path;
        json_object *options;  /* datacenter.cfg, when it could last be read */
        json_object *failures; /* {name: since when} of the targets whose last message from this node has failed */
        uint64_t n_sent, n_failed;
} Delivery;

/* Initializes the delivery state. storaged-notify must be in the same directory as `worker_path`. */
int delivery_init(Delivery *d, const char *worker_path);
/* Frees the state. Call this after the jobs have ended. */
void delivery_deinit(Delivery *d);
/* Whether this node's last message to some target has failed. */
bool delivery_has_failures(const Delivery *d);

/*
 * Sends one notification. `event` is raised, repeated, acknowledged, ended or test. `alarm` is a row of GET
 * /cluster/alarms. `target` and `alarm` need to stay valid only until the job first waits.
 */
int job_deliver(Job *j, json_object *target, const char *event, json_object *alarm, struct storaged_error *err);
/* Sends a made-up alarm. */
int job_deliver_test(Job *j, json_object *target, struct storaged_error *err);
/* Adds the notification targets that this node has failed to reach to the list of problems (problem/problem.h). */
void problems_of_targets(Problems *list);
/* The doctor's check that alarms are sent to somebody. */
void check_targets(Doctor *d);
