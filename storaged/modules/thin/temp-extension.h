/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Manages space that a thin disk needs only temporarily. A disk is extended for a Proxmox VE job, because such a job
 * fails at the end of the device instead of waiting. A disk is reduced after that job, and after its guest has trimmed
 * data.
 */
#include "core/job/background-task.h"
#include "modules/thin/rules.h"

/*
 * Extends a thin volume temporarily for the process that has activated it on this node. *ret is {"size",
 * "warning"?}.
 */
int job_temp_extension_begin(Job *j, const char *volid, json_object **ret, struct storaged_error *err);
/* Shrinks a thin volume again once the process no longer needs its temporary extension. */
int job_temp_extension_end(Job *j, const char *volid, struct storaged_error *err);
/*
 * Shrinks the thin disk of a running guest as far as thin_get_cut() allows, as soon as no other operation uses the
 * disk.
 */
void temp_extension_return_surplus(Core *c, const char *storage, const char *volname, const ThinPace *pace);
/*
 * Records that a disk is about to get a lead or a loan (rules.h). What is left of that is returned once the disk is
 * closed. Returns -EAGAIN if the volume has another temporary extension.
 */
int job_temp_extension_note_lead(Job *j, const char *storage, const char *volname, struct storaged_error *err);
/* Returns 1 if the volume has a temporary extension other than a lead. */
int job_temp_extension_is_for_task(Job *j, const char *volid, struct storaged_error *err);
/* Has the background task look at the temporary extensions again, because a writer has begun or ended. */
void temp_extension_return_soon(Core *c);
/* Ends the temporary extensions of disks that were closed, and of processes that have ended. */
extern const BackgroundTask temp_extension_background_task;
