/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Runs one fencing action of a storage's plugin on any node, whether the storage is enabled there or not. */
#include "core/config/config.h"
#include "core/job/job.h"

#define FENCING_STEPS_AT_ONCE 16 /* each is a worker process */

typedef struct FencingStep {
        const char *node, *storage, *action;
        json_object *params; /* an object of texts; borrowed; may be NULL */
} FencingStep;

/* `s` may be NULL. */
bool fencing_step_is_offered(const StorageConfig *s, const char *action);
/* The same, but also true if only the storage's own nodes can tell, because this node lacks the plugin. */
bool fencing_step_may_be_offered(const Core *c, const StorageConfig *s, const char *action);
/* `ret` may be NULL. */
int job_fencing_step(Job *j, const FencingStep *step, json_object **ret, struct storaged_error *err);
/* On this node, for another one. Copies everything. */
void fencing_step_run(Core *c, const FencingStep *step, reply_fn fn, void *userdata);
