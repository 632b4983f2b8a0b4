/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Restores volumes from a LUN's copy into new volumes. */
#include "core/job/job.h"

typedef struct RestoreSpec {
        const char *luns;
        const char *volumes, *guest; /* one of them chooses the volumes; `volumes` has their names, with commas */
        const char *storage;         /* the target; NULL for the original storage */
        const char *format;
        const char *snapshot, *layer;
        const char *user;
        uint32_t vmid; /* 0 keeps the one in each volume's name */
        uint64_t bwlimit;
        bool has_bwlimit, skip_verify, replace, force, is_dry_run;
} RestoreSpec;

/* Makes all checks. Then a dry run answers with the plan, and a restore turns the job into a task. */
int job_lun_copy_restore(Job *j, const RestoreSpec *spec, json_object **ret, struct storaged_error *err);
