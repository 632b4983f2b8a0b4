/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The tasks of `pvesm lun test`.
 * Each makes the job a task. Its result has "wwid", and "result" if the test has ended, or "fenced" if it is held.
 * "remaining" lists the earlier results that stay in force; see job_verdicts_store().
 */
#include "core/job/job.h"

typedef struct LunTestRequest {
        const char *wwid; /* in any spelling */
        const char *confirm, *nodes;
        bool is_held;
        const char *user;
} LunTestRequest;

int job_lun_test_begin(Job *j, const LunTestRequest *rq, json_object **ret, struct storaged_error *err);
int job_lun_test_continue(Job *j, const LunTestRequest *rq, json_object **ret, struct storaged_error *err);
int job_lun_test_abort(Job *j, const LunTestRequest *rq, json_object **ret, struct storaged_error *err);

/* The hook test_array, which runs a whole test as a step of another task. */
int job_lun_test_array(Job *j, const char *wwid, const char *nodes, struct storaged_error *err);
