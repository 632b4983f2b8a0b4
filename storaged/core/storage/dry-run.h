/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The dry run of adding a storage: every node tests the storage, and no lasting change is made. */
#include "core/job/job.h"
#include "core/storage/definition.h"

/*
 * Starts a dry run of adding a storage. Replies with a result (dry-run-result.h), even if the storage would be refused.
 * The arguments are copied, and `fn` may be called before this function returns. If `change` has no storage id, a
 * made-up id is used.
 */
void dry_run_start(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata);

/* The request for one node's part of a dry run. */
typedef struct DryRunCall {
        const char *storage, *section; /* the storage's id, and its definition as identity_section() writes it */
        const char *secrets;           /* JSON: {property: text of its file} */
        const char *mark, *name;       /* what to do with the probe file, and that file's name */
} DryRunCall;

/*
 * Tries the storage on this node. Returns the worker's answer to "try", or {"reason", "fix", "field"?}; both
 * have the duration in "ms".
 */
int job_dry_run_here(Job *j, const DryRunCall *call, json_object **ret, struct storaged_error *err);
