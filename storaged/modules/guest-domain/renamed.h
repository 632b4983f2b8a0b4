/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Records a volume's rename on its node before it begins, so that the guests' configurations can still be updated after
 * a crash.
 */
#include "core/job/background-task.h"

/*
 * Records a rename. `vmid` is the new owner, or 0 if the owner stays. `guests` lists the guests whose configurations
 * must be updated, each from guest_to_json().
 */
int job_rename_note(Job *j, const char *volid, uint64_t vmid, json_object *guests, struct storaged_error *err);
/* Removes the stored record of a rename. Call this once all guests' configurations have the volume's new name. */
int job_rename_forget(Job *j, const char *volid, struct storaged_error *err);
/* Lets the background task finish a rename that has failed or was interrupted. */
void rename_reconcile_later(Core *c, const char *volid);

extern const BackgroundTask rename_background_task;
