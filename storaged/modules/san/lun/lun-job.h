/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Jobs on the LUNs of the whole cluster: scan, resize, remove. Each is a task. */
#include "base/clock.h"
#include "core/job/background-task.h"
#include "core/job/steps.h"
#include "core/storage/action.h"

typedef struct LunRequest {
        const char *wwid;         /* in any spelling; NULL: scan */
        const char *target, *lun; /* scan only there; or NULL */
        const char *node;         /* scan only on this node; or NULL */
        bool force;
        const char *user;
} LunRequest;

/* Each makes the job a task, whose id is the WWID. */
int job_lun_scan(Job *j, const LunRequest *rq, json_object **ret, struct storaged_error *err);
int job_lun_resize(Job *j, const LunRequest *rq, json_object **ret, struct storaged_error *err);
/* Begins a removal, or resumes the one that the LUN's journal describes. */
int job_lun_remove(Job *j, const LunRequest *rq, json_object **ret, struct storaged_error *err);
/* Its steps. */
extern const Procedure lun_remove_procedure;
/* Resumes the removals that this node was doing when it crashed or stopped, as soon as the cluster has quorum. */
extern const BackgroundTask lun_remove_background_task;

/* Scans on all nodes, as a step of a job that is a task already. */
int job_lun_scan_all(Job *j, const char *user, struct storaged_error *err);

/* --- what these jobs share */

#define LUN_LOCK_NAME "storaged-luns"

typedef struct LunJob LunJob;
typedef int (*lun_job_fn)(Job *j, LunJob *l, json_object **ret, struct storaged_error *err);

struct LunJob {
        char *wwid;                             /* as multipath spells it */
        const char *target, *lun, *node, *user; /* borrowed from the request */
        bool force;
        json_object *journal; /* remove: what lun-journal.h describes */
};

/* Makes the job a task, and calls `run`. With `is_locked`, only one such task runs in the cluster at a time. */
int lun_job_run(Job *j, const LunRequest *rq, bool is_locked, lun_job_fn run, json_object **ret,
                struct storaged_error *err);
/* Reads the LUN on all nodes again. *ret: as job_luns(); *ret_lun: its row there, NULL: no node sees it. */
int lun_job_read(Job *j, LunJob *l, json_object **ret, json_object **ret_lun, struct storaged_error *err);
/*
 * An action of the plugin, on the nodes and with the arguments of `a`. Returns the first node's failure and logs the
 * others. Without answers (ret->n == 0) the failure is the job's own, -ECANCELED for one.
 */
int lun_job_act(Job *j, const LunJob *l, JobAction *a, Answers *ret, struct storaged_error *err);
/* A scan has found the LUN: if it only waits to be unmapped, takes it from all nodes again. Logs a failure. */
void lun_remove_again(Job *j, const LunJob *scan, const char *wwid);
