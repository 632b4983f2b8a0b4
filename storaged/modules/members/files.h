/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The files of a node's membership. All paths are relative to --root. */
#include "base/macro.h"
#include "core/job/job.h"
#include "core/job/record.h"

#define FILE_SHARED_CONF "/etc/pve/corosync.conf"
#define FILE_OWN_CONF "/etc/corosync/corosync.conf"
#define FILE_AUTHKEY "/etc/corosync/authkey"

/* Returns the file's full path, which the caller frees, or NULL if memory is short. */
char *member_path(const Core *c, const char *file);
/* Whether the file exists. This blocks, so don't use it for the cluster directory. */
bool member_file_exists(const Core *c, const char *file);
/* Renames a file or directory, durably. This blocks, so don't use it for the cluster directory. */
int member_file_rename(const Core *c, const char *from, const char *to, struct storaged_error *err);

/* Reads a file. `ret_len` may be NULL. */
int job_member_read(Job *j, const char *file, char **ret, size_t *ret_len, struct storaged_error *err);
/* Reads a file if it exists. Otherwise *ret is unchanged. */
int job_member_read_optional(Job *j, const char *file, char **ret, struct storaged_error *err);
/* Reads and parses a corosync.conf. *ret is a new reference. */
int job_member_read_conf(Job *j, const char *file, json_object **ret, struct storaged_error *err);
/* Lists a directory. A missing directory counts as empty. */
int job_member_list(Job *j, const char *dir, StrList *ret, struct storaged_error *err);
/* Writes a file atomically, and creates its directories. Removes the file if `data` is NULL. `lock` may be NULL. */
int job_member_write(Job *j, const char *file, const void *data, size_t len, mode_t mode, const ClusterLock *lock,
                     struct storaged_error *err);
/* Removes a file, or a directory with its contents, if it exists. */
int job_member_remove_dir(Job *j, const char *dir, struct storaged_error *err);
/*
 * Finds the first path in the cluster directory that passes `tests`, which are at most 12 arguments for find(1). If no
 * path matches, *ret is unchanged.
 */
int job_member_find(Job *j, const char *const *tests, char **ret, struct storaged_error *err);
/* Removes the record with that name and everything below it, or all records of the kind if `name` is NULL. */
int job_member_remove_records(Job *j, const RecordKind *kind, const char *name, struct storaged_error *err);
