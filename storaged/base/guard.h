/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Calls with a timeout, on a directory whose file system may hang: the cluster file system, which is another process.
 * One thread reads and one writes; the caller waits for a limited time.
 */
#include <stdbool.h>
#include <stdint.h>

enum guard_lane { GUARD_READ, GUARD_WRITE, N_GUARD_LANES };

#define GUARD_GLANCE_USEC UINT64_C(40000) /* for answers that are not essential */
#define GUARD_READ_USEC UINT64_C(2000000)
#define GUARD_WRITE_USEC UINT64_C(5000000) /* to the disks of a majority */

typedef struct GuardJob {
        void (*run)(struct GuardJob *job);  /* runs in the thread; may touch only what the job owns */
        void (*free)(struct GuardJob *job); /* for a job that nobody waits for any longer */
        int r;                /* the result; -ENOTCONN if `run` was not called: nothing is mounted there */
        _Atomic bool is_left; /* the caller has given up: skip what can be skipped */
        bool is_done;
} GuardJob;

/*
 * From now on a file system is expected at `dir`, and calls below it have a timeout. Call this once, at the start or
 * later.
 */
int guard_set(const char *dir);
/* The process ends: nothing is guarded any longer. A hanging thread is left to the kernel, with its memory. */
void guard_end(void);
/* Whether calls on this path are to go through guard_run(). */
bool guard_covers(const char *path);
/*
 * 0: the job was run; see job->r; it belongs to the caller. Else -ETIMEDOUT or another -errno: the job belongs to the
 * guard. The timeout counts from the start of the call that blocks the lane, so many callers lose no more time than
 * one.
 */
int guard_run(enum guard_lane lane, GuardJob *job, uint64_t bound_usec);
/*
 * How long the oldest call has been waiting for an answer; 0: none is. This is often above 0 on a healthy node, because
 * other threads make calls, too. So decide by one of the two functions below.
 */
uint64_t guard_get_silence_usec(void);
/* Whether a call has waited for longer than a glance may. That is a reason to skip optional work, but not to refuse. */
bool guard_is_slow(void);
/* Whether a call has waited for longer than a read may. */
bool guard_is_hanging(void);
/* For threads: 0, or -ENOTCONN if the file system is not mounted where it was. May block. */
int guard_check_mounted(void);
