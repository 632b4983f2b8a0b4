/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Tracks the revision of each storage's definition, and who last changed it. A revision is a digest of the storage's
 * properties.
 */
#include "core/job/job.h"

/* Returns the storage's definition and its last change: {"revision", "config", "user"?, "node"?, "time"?}. */
int job_describe_revision(Job *j, const char *storage, json_object **ret, struct storaged_error *err);
/* Returns -EBUSY if the storage's definition has changed, so that its digest no longer matches `revision`. */
int job_check_revision(Job *j, const char *storage, const char *revision, struct storaged_error *err);
/*
 * Records, under the job's lock, that `user` has written the definition `s`. If `s` is NULL, the storage was removed
 * and its record goes. A failure is only logged.
 */
void job_note_revision(Job *j, const char *storage, const StorageConfig *s, const char *user);
