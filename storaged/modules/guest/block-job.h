/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Follows and ends a guest's block job, whoever has started it: a move's mirror, a merge, or qm. */
#include "modules/guest/agent.h"

typedef struct BlockJob {
        const Guest *guest;
        QmpHold *monitor; /* or NULL */
        const char *id;   /* QEMU's */
        /* libvirt names a job only by its disk, so the target tells ours from one that has replaced it. */
        const char *disk;
        const char *target_path, *target_volid; /* one of them */
} BlockJob;

enum block_job_state {
        BLOCK_JOB_NONE,
        BLOCK_JOB_RUNNING,
        BLOCK_JOB_READY,
        /* Only QEMU shows the following. */
        BLOCK_JOB_STANDBY, /* ready, and paused */
        BLOCK_JOB_PENDING, /* it waits for job-finalize */
        BLOCK_JOB_CONCLUDED,
};

typedef struct BlockJobStatus {
        enum block_job_state state;
        uint64_t done, total, speed;
        uint64_t target_end; /* libvirt: the highest byte written to a thin target */
        bool is_mirror;
        bool is_full;    /* it has paused, because its target has no room */
        bool is_refused; /* the last request */
        char *error;     /* why it has failed, or has refused; or NULL */
} BlockJobStatus;

void block_job_status_deinit(BlockJobStatus *s);
static inline bool block_job_has_ended(const BlockJobStatus *s)
{
        return s->state == BLOCK_JOB_NONE || s->state == BLOCK_JOB_CONCLUDED;
}

/* All of these replace *ret with the status afterwards. -ESRCH: the guest no longer runs. */

int job_block_job_read(Job *j, const BlockJob *b, BlockJobStatus *ret, struct storaged_error *err);
/* Bytes a second; 0: unlimited. A job that is ending refuses. */
int job_block_job_set_speed(Job *j, const BlockJob *b, uint64_t speed, BlockJobStatus *ret, struct storaged_error *err);
/* Tells a job that is ready, or about to be, to switch to its target. Still refused if it has ended or is full. */
int job_block_job_pivot(Job *j, const BlockJob *b, BlockJobStatus *ret, struct storaged_error *err);
/* One step towards its end: cancels it, or dismisses it if it is concluded. */
int job_block_job_abort(Job *j, const BlockJob *b, BlockJobStatus *ret, struct storaged_error *err);
/* Waits until it is in that state, or has ended. */
int job_block_job_await(Job *j, const BlockJob *b, enum block_job_state state, BlockJobStatus *ret,
                        struct storaged_error *err);
/* Aborts it until it is gone. */
int job_block_job_end(Job *j, const BlockJob *b, struct storaged_error *err);
/* The pause of a loop that began at `begun_usec`; it grows. -ETIMEDOUT after a minute. */
int job_block_job_linger(Job *j, const BlockJob *b, uint64_t begun_usec, struct storaged_error *err);
