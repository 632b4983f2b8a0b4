/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Takes a storage's lock on behalf of a worker. The worker requests the lock during a call; the daemon holds it, and
 * releases it at the latest when the call ends.
 */
#include "core/storage/call-lock.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/lock.h"
#include "core/config/config.h"
#include "core/storage/group.h"

/* A long wait for the lock is acceptable, because it delays only the data stream of the import. */
#define WAIT_USEC (600 * USEC_PER_SEC)

static void on_lock(void *userdata, ClusterLock *lock, const struct storaged_error *err)
{
        CallLock *l = userdata;

        l->lock = lock;
        l->is_held = lock != NULL;
        if (err)
                l->failure = *err;
}

static void on_group_lock(void *userdata, ClusterLock *lock, const struct storaged_error *err)
{
        CallLock *l = userdata;

        l->is_held = lock != NULL;
        if (err) {
                call_lock_deinit(l);
                l->failure = *err;
        }
}

static int ask_for_group(CallLock *l, Core *c, const char *storage, struct storaged_error *err)
{
        AUTO(freep) char *name = NULL;
        ClusterLock *second = NULL;
        int r = group_name_lock(c, storage, "", &name);

        if (name)
                r = cluster_lock_acquire(c->locks, name, false, storage, now_usec() + WAIT_USEC, on_group_lock, l,
                                         &second);
        if (second)
                cluster_lock_couple(l->lock, second);
        if (r < 0)
                return error_set(err, r, "storage '%s': " MSG(CANNOT_WAIT_LOCK, "can't wait for its lock: %s"), storage,
                                 strerror(-r));
        l->is_group_asked = true;
        l->is_held = !second;
        return 0;
}

static int ask_for_storage(CallLock *l, Core *c, const char *storage, struct storaged_error *err)
{
        const StorageConfig *s = config_find(c->config, storage);
        AUTO(freep) char *name = xasprintf("storage-%s", storage);
        int r = cluster_lock_acquire(c->locks, name, !s || !s->is_shared, "import", now_usec() + WAIT_USEC, on_lock, l,
                                     &l->lock);

        return r < 0 ? error_set(err, r, "storage '%s': " MSG(CANNOT_WAIT_LOCK, "can't wait for its lock: %s"), storage,
                                 strerror(-r))
                     : 0;
}

int call_lock_answer(CallLock *l, Core *c, const char *storage, enum worker_question question, json_object *ret,
                     struct storaged_error *err)
{

        if (question == WORKER_RETURNS_LOCK) {
                call_lock_deinit(l);
                return 0;
        }
        if (l->failure.code < 0) {
                *err = l->failure;
                l->failure = (struct storaged_error) STORAGED_ERROR_INIT;
                return err->code;
        }
        if (question == WORKER_WANTS_LOCK && !l->lock)
                TRY(ask_for_storage(l, c, storage, err));
        if (l->is_held && !l->is_group_asked)
                TRY(ask_for_group(l, c, storage, err));
        if (!l->lock)
                return 0;
        if (!l->is_held)
                return error_set(err, -EINPROGRESS, "storage '%s': " MSG(WAITING_LOCK, "waiting for its lock"),
                                 storage);
        TRY(cluster_lock_check(l->lock, err));
        return cluster_lock_identify(l->lock, ret);
}

void call_lock_deinit(CallLock *l)
{
        l->lock = cluster_lock_release(l->lock);
        l->is_held = l->is_group_asked = false;
        l->failure = (struct storaged_error) STORAGED_ERROR_INIT;
}

int job_lock_storage(Job *j, const char *storage, uint64_t wait_usec, ClusterLock **ret, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, storage);
        AUTO(freep) char *name = xasprintf("storage-%s", storage);

        return job_lock(j, name, !s || !s->is_shared, wait_usec, ret, err);
}
