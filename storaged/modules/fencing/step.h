/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Runs one fencing action of a storage's plugin on any node, whether the storage is enabled there or not. */
#include "core/config/config.h"
#include "core/job/job.h"

#define FENCING_STEPS_AT_ONCE 16 /* the limit on parallel fencing actions, as each needs a worker process */

typedef struct FencingStep {
        const char *node, *storage, *action;
        json_object *params; /* an object of texts; borrowed; may be NULL */
} FencingStep;

/* Whether the storage's plugin has this action. `s` may be NULL. */
bool fencing_step_is_offered(const StorageConfig *s, const char *action);
/* Like fencing_step_is_offered(), but also true if this node lacks the plugin, and so can't know. */
bool fencing_step_may_be_offered(const Core *c, const StorageConfig *s, const char *action);
/* Runs a plugin's fencing action on the node that `step` names, and waits for the result. `ret` may be NULL. */
int job_fencing_step(Job *j, const FencingStep *step, json_object **ret, struct storaged_error *err);
