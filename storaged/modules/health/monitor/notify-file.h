/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads and changes the file notifications.cfg in the cluster directory. */
#include "core/job/job.h"
#include "modules/health/monitor/notify-edit.h"

/*
 * storaged has its own file, since one unknown section or property would make Proxmox VE reject its notifications.cfg.
 */
#define NOTIFY_FILE "priv/storaged/notifications.cfg"

/* Reads notifications.cfg, and makes it the active configuration, Monitor.config. */
int job_notify_file_read(Job *j, struct storaged_error *err);
/* Changes the file under its lock, and has all nodes read it. */
int job_notify_file_edit(Job *j, const NotifyEdit *edit, struct storaged_error *err);
