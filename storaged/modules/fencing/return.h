/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The part of a node that has returned without a reboot, in lifting its automatic fence. The fence has kept the node's
 * old instances of guests from writing to disks that run elsewhere now. So these instances have to end first.
 */
#include "core/job/job.h"

/*
 * Kills this node's guests whose volumes were taken over, and removes the devices of those volumes. Succeeds only if
 * nothing on this node can write to them any more. In doubt it kills nothing, and fails, so that a reboot is needed.
 */
int job_return_end_old_guests(Job *j, struct storaged_error *err);
/* Has `node` run job_return_end_old_guests(). */
int job_return_ask(Job *j, const char *node, struct storaged_error *err);
/* Whether the fence of `node` on one storage also keeps it off the storage `id`. `fenced` is the record of fences. */
bool return_is_cut_off(const Core *c, json_object *fenced, const char *node, const char *id);
