/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The revision of one storage's definition, a digest of its properties, and who made it. */
#include "core/job/job.h"

/* Reply: {"revision", "config", "user"?, "node"?, "time"?}. */
void revision_query(Core *c, const char *storage, reply_fn fn, void *userdata);
/* -EBUSY if the storage has another revision by now. */
int job_check_revision(Job *j, const char *storage, const char *revision, struct storaged_error *err);
/*
 * Records, under the job's lock, that `user` has written the definition `s`. If `s` is NULL, the storage was removed
 * and its record goes. A failure is only logged.
 */
void job_note_revision(Job *j, const char *storage, const StorageConfig *s, const char *user);
