/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Keeps the bindings of user.cfg (access/bindings.h) in step with libvirt's guests. */
#include "access/access.h"
#include "core/job/background-task.h"

/* Runs when user.cfg or a definition on this node has changed. */
extern const BackgroundTask bind_rights_background_task;

/*
 * Call this in an edit of user.cfg, before `caller` gives rights on /vms/`name`. They are then for the guest that has
 * the name now. -ENOTUNIQ: two guests have it.
 */
int job_bind_rights(Job *j, UserConfig *u, const char *caller, const char *name, struct storaged_error *err);
