/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Updates the bindings in user.cfg (access/bindings.h) when libvirt's guests change. A binding ties the permissions on
 * a guest's name to that guest's UUID.
 */
#include "access/access.h"
#include "core/job/background-task.h"

/* Runs when user.cfg or a definition on this node has changed. */
extern const BackgroundTask bind_rights_background_task;

/*
 * Binds the rights on /vms/`name` to the guest that has this name now. Call this while editing user.cfg, before the
 * user `caller` grants such rights. Returns -ENOTUNIQ if two guests have the name.
 */
int job_bind_rights(Job *j, UserConfig *u, const char *caller, const char *name, struct storaged_error *err);
