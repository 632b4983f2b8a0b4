/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The bandwidth limit of a task, by the rules of Proxmox VE (docs/howto/move.md). It follows changes of storage.cfg,
 * datacenter.cfg and the request while the task runs. StorageCall.limit makes a worker obey it.
 */
#include "core/job/job.h"
#include "core/job/task.h"

#define LIMIT_UNSET (-1)

typedef struct Limit Limit;

typedef struct LimitSpec {
        const char *operation;   /* a string literal: "move", "clone", "migration" */
        const char *storages[2]; /* source and optional target; both are NULL for a guest's memory */
        const char *user;        /* NULL: root@pam */
        int64_t requested;       /* KiB/s; 0: no limit; or LIMIT_UNSET */
} LimitSpec;

/*
 * Creates a limit, which must be freed before the optional `task` ends. `ready` is called once, when the rate is known:
 * after *ret is set, maybe before this call returns, and never after limit_free().
 */
int limit_new(Core *c, Task *task, const LimitSpec *spec, void (*ready)(void *userdata), void *userdata, Limit **ret);
/* Creates a limit for a job's task, and waits until the rate is known. */
int job_limit(Job *j, const LimitSpec *spec, Limit **ret, struct storaged_error *err);
/* The same for a task that is not the job's own; or for none. */
int job_limit_task(Job *j, Task *task, const LimitSpec *spec, Limit **ret, struct storaged_error *err);
Limit *limit_free(Limit *l);
DEFINE_CLEANUP(Limit *, limit_free)

/* Returns the rate in bytes a second, or 0 for no limit. */
uint64_t limit_get_rate(const Limit *l);
/* Returns the rate that would apply if the data were sent to the storage `target`. */
uint64_t limit_get_rate_to(Limit *l, const char *target);
int64_t limit_get_requested(const Limit *l);
/*
 * Registers `fn` to be called when the rate changes. It replaces any earlier callback, and NULL removes the callback.
 */
void limit_watch(Limit *l, void (*fn)(void *userdata), void *userdata);
