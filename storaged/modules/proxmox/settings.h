/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Keeps a copy of the settings that Proxmox VE deletes if it rewrites storage.cfg without storaged's plugin. */
#include "core/job/background-task.h"
#include "core/problem/problem.h"

/*
 * Updates the saved copies of the storages' settings after each change of storage.cfg, and notes which settings are
 * missing from that file.
 */
extern const BackgroundTask pve_settings_background_task;

/*
 * Removes the properties `keys` from the saved copy of a storage's settings, because the administrator has deleted
 * them. `keys` is NULL if the whole storage was removed. The job must hold the lock of storage.cfg.
 */
int job_pve_settings_forget(Job *j, const char *storage, const StrList *keys, struct storaged_error *err);

/* Reports each storage that has lost settings, with the command that restores them. */
void problems_of_pve_settings(Problems *list);
