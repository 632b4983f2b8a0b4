/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The revision of one storage's definition, a digest of its properties, and who made it. */
#include "core/job/job.h"

/* Reply: {"revision", "config", "user"?, "node"?, "time"?}. */
void revision_query(Core *c, const char *storage, reply_fn fn, void *userdata);
/* -EBUSY if the storage has another revision by now. */
int job_check_revision(Job *j, const char *storage, const char *revision, struct storaged_error *err);
/* Under the job's lock: notes that `user` has made the definition `s`; NULL: has removed it. A failure is only logged.
 */
void job_note_revision(Job *j, const char *storage, const StorageConfig *s, const char *user);
