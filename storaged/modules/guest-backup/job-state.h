/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Gives a backup job, and each of its guests, one state with the problems behind it. These functions do no I/O. */
#include "wire/json.h"

/* Adds "state" and "problems" to a BackupJob (docs/reference/api.md). `problems` are those of all nodes. */
void backup_job_add_state(json_object *job, json_object *problems);
/* Corrects the "state" and "reason" of a BackupDuty by what other nodes and the job's storage report. */
void scheduled_backup_add_state(json_object *scheduled, json_object *problems, const char *here);
