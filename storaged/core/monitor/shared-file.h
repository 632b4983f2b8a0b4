/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Monitoring's files in the cluster directory, for jobs. `name` is relative to that directory. */
#include "core/job/job.h"

#define SHARED_FILE_MAX (1u << 20) /* the limit of the cluster file systems */
#define SHARED_FILE_LOCK_WAIT_USEC UINT64_C(10000000)

/* Appends the content; a missing file is empty. On success `to->data` is not NULL. */
int job_shared_file_read(Job *j, const char *name, StrBuf *to, struct storaged_error *err);
/* Replaces the file, unless the lock was lost. */
int job_shared_file_write(Job *j, const char *name, const ClusterLock *lock, const char *text, size_t len,
                          struct storaged_error *err);
