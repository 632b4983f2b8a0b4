/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Blocking work away from the event loop: one thread, first come first served, without access to the daemon's state. A
 * job belongs to the thread from its submission until the loop calls `done`.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include <storaged/cleanup.h>
#include <systemd/sd-event.h>

typedef struct Offload Offload;

typedef struct OffloadJob {
        STAILQ_ENTRY(OffloadJob) entry;
        void (*run)(struct OffloadJob *job);  /* runs in the thread; may touch only what the job owns */
        void (*done)(struct OffloadJob *job); /* runs in the event loop */
        void *userdata;
} OffloadJob;

/* The thread is started with the first job. */
int offload_new(Offload **ret, sd_event *event);
/* 0, or -errno if no thread can be started: then the job still belongs to the caller. */
int offload_submit(Offload *o, OffloadJob *job);
/* How many jobs were submitted and are not done yet. */
unsigned offload_count(const Offload *o);
/*
 * Ends the thread. Submitted jobs are run, without `done`. If that takes longer than wait_usec, true is returned: the
 * thread hangs in the kernel, and neither it nor the jobs may ever be touched again.
 */
bool offload_end(Offload *o, uint64_t wait_usec);

/* The same, but calls `done` of each job, unless the thread hangs. */
void offload_finish(Offload *o, uint64_t wait_usec);
