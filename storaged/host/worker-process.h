/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shared by worker.c (a worker and its calls) and worker-process.c (its process, the pool). Internal to them. */
#include <signal.h>

#include "host/worker.h"

#define END_GRACE_USEC (1 * USEC_PER_SEC) /* for a process that was asked to end */

typedef struct Process {
        WorkerPool *pool;
        struct Process *next;
        Worker *worker; /* NULL once its owner has freed it */
        pid_t pid;
        char *label;
        worker_ended_fn ended;
        void *ended_userdata;
        sd_event_source *child, *kill_timer;
        bool is_killed, is_abandoned;
} Process;

/* What a plugin's workers are started with. */
typedef struct Powers {
        struct Powers *next;
        char *plugin_path;
        char *capabilities; /* NULL: it declares none */
        int plugin_fd;      /* host/pinned.h */
} Powers;

struct WorkerPool {
        sd_event *event;
        char *worker_path;
        int worker_fd; /* host/pinned.h */
        WorkerLimits limits;
        Process *processes;
        Powers *powers;
        unsigned n_processes, n_abandoned;
        void (*on_end)(void *userdata);
        void *on_end_userdata;
        worker_group_fn check_group;
        void *check_group_userdata;
        worker_release_fn check_release;
        void *check_release_userdata;
};

/* Starts a process, which the pool then owns. When it ends, `owner` is told, unless it was freed before. */
int process_start(WorkerPool *pool, const WorkerSpec *spec, int socket, Worker *owner, Process **ret);
/* Kills and frees a process that has not done anything yet. */
Process *process_abort(Process *p);
/* Kills the process unless it ends within this time. */
void process_arm(Process *p, uint64_t after_usec);
void process_kill(Process *p);

int worker_pool_check_limits(const WorkerPool *p, const WorkerSpec *spec, struct storaged_error *err);

/* Handles what the worker has already sent. Its owner may free it meanwhile. */
void worker_drain(Worker *w);
/* Called after the worker's process has ended and was freed. */
void worker_on_exit(Worker *w, const siginfo_t *si);
