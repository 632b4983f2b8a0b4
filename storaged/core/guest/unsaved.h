/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * On a full disk, libvirt completes a snapshot or a pivot, but fails to save the definition and never tries again.
 * After its next restart the guest would boot the image that it has left.
 */
#include "core/job/job.h"
#include "core/problem/problem.h"
#include "wire/guest.h"

/*
 * Has libvirt save a running guest's definition, in the background, if its file lags. Sets *is_saved to whether the
 * file names the images in use, unless the guest has no process.
 */
int job_unsaved_check(Job *j, const char *name, bool *is_saved, struct storaged_error *err);
/* The guest has ended, and its definition was saved. */
void unsaved_forget(const Core *c, const char *name);
/*
 * A start on other images than the stored ones was refused. After a revert, libvirt keeps the snapshot's definition all
 * the same, and the next start would write to the snapshot. `attempt` tells the hook's retries from that next start.
 */
void unsaved_note_refusal(const Core *c, const char *name, uint64_t attempt);
/*
 * After such a refusal, or an end such as a power cut: -ENOTUNIQ if the guest has left the images that it is about to
 * open. `is_plain`: the start is neither a revert nor a restore from a file.
 */
int job_unsaved_check_start(Job *j, const char *name, const Guest *g, bool is_plain, uint64_t attempt,
                            struct storaged_error *err);
/* Reports those that can't be saved. */
void problems_of_unsaved(Problems *list);
