/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Keeps a copy of the settings that Proxmox VE deletes if it rewrites storage.cfg without storaged's plugin. */
#include "core/job/background-task.h"
#include "core/problem/problem.h"

/* Updates the copies after each change of storage.cfg, and notes what is missing from that file. */
extern const BackgroundTask pve_settings_background_task;

/*
 * Takes properties out of a storage's copy, because the administrator has deleted them. `keys` NULL: the storage was
 * removed. The job holds the lock of storage.cfg.
 */
int job_pve_settings_forget(Job *j, const char *storage, const StrList *keys, struct storaged_error *err);

/* Reports each storage that has lost settings, with the command that restores them. */
void problems_of_pve_settings(Problems *list);
