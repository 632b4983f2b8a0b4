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
 * Extends a thin volume temporarily for the process that has activated it on this node. Replies with {"size",
 * "warning"?}. The string arguments are copied.
 */
void temp_extension_begin(Core *c, const char *storage, const char *volname, reply_fn fn, void *userdata);
/*
 * Shrinks a thin volume again once the process no longer needs its temporary extension. The string arguments are
 * copied.
 */
void temp_extension_end(Core *c, const char *storage, const char *volname, reply_fn fn, void *userdata);
/*
 * Shrinks the thin disk of a running guest as far as thin_get_cut() allows, as soon as no other operation uses the
 * disk.
 */
void temp_extension_return_surplus(Core *c, const char *storage, const char *volname, const ThinPace *pace);
/* Ends the temporary extensions of processes that have ended. */
extern const BackgroundTask temp_extension_background_task;
