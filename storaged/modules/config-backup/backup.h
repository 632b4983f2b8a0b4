/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Backup and restore of the cluster directory. rules.h decides what happens to each file. */
#include "core/job/job.h"

#define BACKUP_PACKED_MAX (32u << 20)
#define BACKUP_PLAIN_MAX (256u << 20) /* the largest uncompressed archive: twice the capacity of pmxcfs */
#define BACKUP_FILE_MAX (16u << 20)

typedef struct RestoreSpec {
        const char *archive;
        size_t len;
        const char *only; /* files and directories, separated by commas; NULL: all */
        bool is_dry_run;
} RestoreSpec;

/*
 * Restores files from a backup. Unless that is a dry run, the job becomes a task that replies at its end. *ret is
 * {"files": [{"path", "action", "reason"?}], "unchanged", "previous"?, "warning"?}.
 */
int job_backup_restore(Job *j, const RestoreSpec *spec, json_object **ret, struct storaged_error *err);

/* --- reading and packing the cluster directory; only for use within this module */

/* The regular files of the cluster directory, sorted, without the locks. */
int job_backup_list(Job *j, StrList *ret, struct storaged_error *err);
/* Reads a file of the cluster directory. The caller frees *ret, which is NULL if there is no such file. */
int job_backup_read(Job *j, const char *file, char **ret, size_t *ret_len, struct storaged_error *err);
/* Packs all files that belong in a backup, and appends the tar.gz archive to *ret. It contains secrets. */
int job_backup_pack(Job *j, StrBuf *ret, struct storaged_error *err);
