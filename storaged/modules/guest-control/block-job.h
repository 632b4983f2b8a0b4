/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Follows and ends a guest's block job, whoever has started it: a move's mirror, a merge, or qm. */
#include "modules/guest/agent.h"

typedef struct BlockJob {
        const Guest *guest;
        QmpHold *monitor; /* optional: a connection to the monitor that stays open */
        const char *id;   /* the job's id in QEMU */
        /*
         * The job's disk, by which alone libvirt identifies a job. The target below distinguishes this job from a later
         * job on the same disk.
         */
        const char *disk;
        const char *target_path, *target_volid; /* the job's target, given either as a path or as a volume id */
} BlockJob;

enum block_job_state {
        BLOCK_JOB_NONE,
        BLOCK_JOB_RUNNING,
        BLOCK_JOB_READY,
        /* Only QEMU's monitor reports the following states; libvirt does not. */
        BLOCK_JOB_STANDBY, /* the job is ready to pivot, but paused */
        BLOCK_JOB_PENDING, /* the job waits for the QMP command job-finalize */
        BLOCK_JOB_CONCLUDED,
};

typedef struct BlockJobStatus {
        enum block_job_state state;
        uint64_t done, total, speed;
        uint64_t target_end; /* libvirt: the highest byte written to a thin target */
        bool is_mirror;
        bool is_full;    /* the job has paused, because its target has no free space */
        bool is_refused; /* the job has refused the last request */
        char *error;     /* why the job has failed or refused, or NULL */
} BlockJobStatus;

void block_job_status_deinit(BlockJobStatus *s);
static inline bool block_job_has_ended(const BlockJobStatus *s)
{
        return s->state == BLOCK_JOB_NONE || s->state == BLOCK_JOB_CONCLUDED;
}

/* Reads the job's status. The next functions also set *ret to the new status. -ESRCH means that the guest has ended. */

int job_block_job_read(Job *j, const BlockJob *b, BlockJobStatus *ret, struct storaged_error *err);
/* Limits the job to `speed` bytes a second; 0 removes the limit. A job that is ending refuses. */
int job_block_job_set_speed(Job *j, const BlockJob *b, uint64_t speed, BlockJobStatus *ret, struct storaged_error *err);
/*
 * Tells a ready or almost ready job to switch to its target. ret->is_refused stays set if the job has ended, or if its
 * target has no free space.
 */
int job_block_job_pivot(Job *j, const BlockJob *b, BlockJobStatus *ret, struct storaged_error *err);
/* Takes one step towards the job's end: cancels the job, or dismisses it if it has concluded. */
int job_block_job_abort(Job *j, const BlockJob *b, BlockJobStatus *ret, struct storaged_error *err);
/* Waits until the block job is in that state, or has ended. */
int job_block_job_await(Job *j, const BlockJob *b, enum block_job_state state, BlockJobStatus *ret,
                        struct storaged_error *err);
/* Aborts the block job, and waits until it is gone. */
int job_block_job_end(Job *j, const BlockJob *b, struct storaged_error *err);
/*
 * Sleeps between two polls of a loop that began at `begun_usec`, longer each time. Returns -ETIMEDOUT after a minute.
 */
int job_block_job_linger(Job *j, const BlockJob *b, uint64_t begun_usec, struct storaged_error *err);
