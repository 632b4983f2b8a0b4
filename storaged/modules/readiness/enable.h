/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Makes the cluster ready for HA: for storaged's own, or on Proxmox VE for Proxmox VE's. */
#include "core/job/job.h"

/*
 * Makes the job a task. `driver` is one of watchdog_drivers, or NULL. The result is the report of report.h, with the
 * member "plan", which has at least a "summary". The task can be repeated.
 */
int job_ha_enable(Job *j, const char *driver, const char *user, json_object **ret, struct storaged_error *err);
