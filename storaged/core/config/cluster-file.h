/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads and changes the text files in the cluster directory that people may also edit, such as user.cfg. Jobs change
 * such a file under a cluster lock. If Proxmox VE knows the file, we use the same lock as Proxmox VE.
 *
 * If the file's type has a `parse` callback, the parsed content is kept in memory. So logins and permission checks
 * continue while the cluster directory hangs.
 */
#include "core/job/background-task.h"
#include "core/job/job.h"

/* Describes one such file. A type with `parse` must be passed to cluster_files_open(). */
typedef struct ClusterFileType {
        const char *name; /* below the cluster directory: "priv/token.cfg" */
        const char *lock; /* the name of its cluster lock, such as "file-priv_token_cfg" */
        /* Parses the text, which is empty if there is no file. After a failure the last value stays in force. */
        int (*parse)(const char *text, size_t len, void **ret);
        void (*free)(void *value);
        /* Optional: is called when a new content is in force. `before` is NULL for the first content. */
        void (*changed)(Core *c, const void *before, const void *value);
} ClusterFileType;

/* Adds the files to Core.files and reads them. `types` ends with NULL. */
int cluster_files_open(Core *c, const ClusterFileType *const *types);
void cluster_files_close(Core *c);
/* Makes the next use of each file check whether the file has changed. Call this when a request begins. */
void cluster_files_expire(Core *c);
/* Checks all files for changes, so that the report of their ignored lines is current. */
void cluster_files_check(Core *c);
/* Reads a file again when it has changed, and every second while that fails. */
extern const BackgroundTask cluster_files_background_task;

/*
 * Returns the parsed file, or NULL if it could never be read. The result is borrowed until the caller waits or returns
 * to the event loop.
 */
const void *cluster_file_get(Core *c, const ClusterFileType *type);
/* Like cluster_file_get(), but first checks for a change. Earlier results for this file become invalid. */
const void *cluster_file_refresh(Core *c, const ClusterFileType *type);

/* Takes the file's lock, which cluster_lock_release() releases. Lock tfa.cfg first, then user.cfg, then the others. */
int job_lock_file(Job *j, const ClusterFileType *type, ClusterLock **ret, struct storaged_error *err);
/* Reads the current text, which the caller frees. A missing file gives "". `ret_len` may be NULL. */
int job_read_file(Job *j, const ClusterFileType *type, char **ret, size_t *ret_len, struct storaged_error *err);
/* Replaces the file atomically, and updates the parsed copy in memory. Files below priv/ get mode 0600. */
int job_write_file(Job *j, const ClusterFileType *type, const ClusterLock *lock, const char *text,
                   struct storaged_error *err);

/* Appends the new text to `to`. May wait. */
typedef int (*cluster_file_edit_fn)(Job *j, const char *text, size_t len, void *data, StrBuf *to,
                                    struct storaged_error *err);
/* Locks, reads, edits, writes unless nothing has changed, and unlocks. */
int job_edit_file(Job *j, const ClusterFileType *type, cluster_file_edit_fn edit, void *data,
                  struct storaged_error *err);
