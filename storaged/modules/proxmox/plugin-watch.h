/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Notices when storaged's plugin stops working on this node, as it may after an upgrade of Proxmox VE. */
#include "core/job/background-task.h"
#include "core/problem/problem.h"

/* Repeats the check of the plugin. Runs only on a node of Proxmox VE. */
extern const BackgroundTask pve_plugin_background_task;

/* Sets *ret to the id of a storage that relies on the plugin, or to NULL. The caller frees it. */
int job_pve_find_dependent(Job *j, char **ret, struct storaged_error *err);

/* Reports the problems that the last check of storaged's plugin for Proxmox VE has found. */
void problems_of_pve_plugin(Problems *list);
