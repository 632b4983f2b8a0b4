/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Sets up a LUN: one task creates a volume group on the LUN, and defines a storage on that group. A failed setup can be
 * resumed or undone from any node.
 *
 * The parameters of a setup are its plan: {"wwid", "vgname", "storage", "locking", "user", "paths"?, "wipe"?,
 * "scan"?, "test"?, "properties": {of the storage}}.
 */
#include "core/config/pairs.h"
#include "core/job/steps.h"

/* The steps of a setup that follow its check. */
extern const Procedure setup_procedure;

/*
 * Makes the job a task, and runs a setup. If the same setup is unfinished, it continues that one, with the plan's
 * properties. Changes the plan.
 */
int job_setup_run(Job *j, json_object *plan, json_object **ret, struct storaged_error *err);
/* Makes the job a task, and continues a setup that has failed or was interrupted. */
int job_setup_resume(Job *j, const char *storage, const char *user, json_object **ret, struct storaged_error *err);
/* Makes the job a task, and undoes an unfinished setup. With `is_kept`, only forgets the setup and removes nothing. */
int job_setup_undo(Job *j, const char *storage, bool is_kept, const char *user, struct storaged_error *err);
/* Lists the unfinished setups. */
int job_setup_list(Job *j, json_object **ret, struct storaged_error *err);
/* Fails if the storage has an unfinished setup. */
int job_check_no_setup(Job *j, const char *storage, struct storaged_error *err);

/* --- setup-prepare.c: the optional steps before the first change */

/* Has all nodes scan for new LUNs, if the plan asks for that. Fails if no node sees the plan's LUN afterwards. */
int job_setup_scan(Job *j, json_object *plan, struct storaged_error *err);
/*
 * If the plan asks for a test, refuses a LUN that is not blank, and tests its array unless that has passed a test. It
 * takes VG_LOCK_NAME.
 */
int job_setup_test_array(Job *j, json_object *plan, struct storaged_error *err);

/* --- setup-check.c: validating the plan of a setup */

/*
 * Checks a plan without changing anything. *ret is a dry run's result (storage/dry-run-result.h) that also has
 * "locking".
 */
int job_setup_check(Job *j, json_object *plan, json_object **ret, struct storaged_error *err);
/* Adds the properties of the storage that the setup's plan describes to `ret`. Returns 0 or -ENOMEM. */
int setup_get_pairs(json_object *plan, Pairs *ret);
/* Fails if storage.cfg would not take the storage. */
int setup_check_storage(const Core *c, json_object *plan, struct storaged_error *err);
/* The nodes of the storage, with commas; NULL: all. */
const char *setup_get_nodes(json_object *plan);
