/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The last result of the check that all nodes reach the same storage, and the check when a node joins. */
#include "base/str.h"
#include "core/job/background-task.h"

typedef struct Proofs Proofs;

/* Checks the storages when this node has just joined the others. */
extern const BackgroundTask proof_background_task;

/* 0 or -ENOMEM. */
int proofs_new(Proofs **ret);
/* NULL is fine; returns NULL. */
Proofs *proofs_free(Proofs *p);
DEFINE_CLEANUP(Proofs *, proofs_free)

/* `rows` as of job_preflight(), borrowed; NULL: no longer known. */
void proof_set(Core *c, const char *storage, json_object *rows);
/*
 * Adds "identity" ("same", "differs", "unproved") and, unless it is the same, "identity_reason" to a row of the status.
 */
void proof_add_to_row(const Core *c, const char *storage, StrBuf *row);
