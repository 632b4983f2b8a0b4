/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The dry run of removing a storage: what would stay on it, and which guests would lose it. */
#include "core/job/job.h"

/*
 * Previews the removal, and fails as the removal would. Replies {"volumes", "size", "contents": {CONTENT: count},
 * "guests": [guest with "volumes"], "unknown": [{"node", "reason"}]}.
 */
void removal_preview_query(Core *c, const char *storage, reply_fn fn, void *userdata);
/* Returns only the preview's "guests". Accesses neither the storage, which need not exist, nor another node. */
int job_removal_preview_guests(Job *j, const char *storage, json_object **ret, struct storaged_error *err);
