/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The stored results of tests, and what follows from them for fences, new volume groups and the doctor. */
#include "core/problem/doctor.h"
#include "modules/lun-test/result.h"

/* Appends all results. A damaged one is an error, because it may be a failure; the others are still appended. */
int job_verdicts_load(Job *j, TestResults *ret, struct storaged_error *err);
/* Fails if the LUN's own record is damaged. A new result must not overwrite it, because it may be a failure. */
int job_verdicts_check_readable(Job *j, const char *wwid, struct storaged_error *err);
/*
 * Stores a result beside the LUN's earlier ones that it does not replace. Its time is advanced if another node's clock
 * has made an earlier result look newer. *ret_remaining is that of results_list_remaining().
 */
int job_verdicts_store(Job *j, TestResult *result, const ClusterLock *lock, json_object **ret_remaining,
                       struct storaged_error *err);
/* Ends the warning about the weaknesses that this LUN's tests have found. A later test raises it again. */
int job_verdicts_acknowledge(Job *j, const char *wwid, struct storaged_error *err);
/* Whether the array now has another firmware than the tested one. `lun` is a row of job_luns(). */
bool job_verdicts_has_new_firmware(Job *j, const TestResult *result, json_object *lun);

/* The hooks needs_array_test, check_array_fences and check_array_is_safe. */
int job_verdicts_need_test(Job *j, json_object *lun, struct storaged_error *err);
int job_verdicts_check_fences(Job *j, const char *node, const char *storage, struct storaged_error *err);
int job_verdicts_check_safe(Job *j, json_object *lun, struct storaged_error *err);
/* The doctor's check. */
void check_arrays(Doctor *d);
