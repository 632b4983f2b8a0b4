/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Merging a snapshot may take hours, and every start and stop on the storage needs its lock. So the worker may return
 * the lock meanwhile, if this node alone holds the volume's lease. The lease keeps other nodes away, and a VolumeUse
 * this one. The worker gets the lock back only if the lease is still the same: it may have been taken over.
 */
#include "core/volume/volume-job.h"

#include <errno.h>
#include <stdlib.h>

#include "cluster/lock.h"
#include "core/job/aside.h"
#include "core/volume/activation.h"

/* Reads the lease. It may outlive its job. */
struct LeaseCheck {
        Aside work;
        VolumeJob *job; /* NULL: it has ended */
        char volid[VOLID_MAX];
        VolumeRecords records;
        struct storaged_error failure;
        int result;
        bool is_done;
};

static void check_run(Aside *work)
{
        LeaseCheck *c = work->userdata;

        c->result = volume_records_load(&work->core->paths, c->volid, &c->records, &c->failure);
}

static void check_done(Aside *work)
{
        LeaseCheck *c = work->userdata;

        c->is_done = true;
        if (!c->job)
                free(c);
}

void volume_merge_deinit(VolumeJob *j)
{
        LeaseCheck *c = TAKE(j->merge.check);

        if (c && !c->is_done)
                c->job = NULL;
        else
                free(c);
}

/* -EINPROGRESS: ask again. */
static int check_lease(VolumeJob *j, struct storaged_error *err)
{
        LeaseCheck *c = j->merge.check;

        if (!c) {
                c = j->merge.check = calloc(1, sizeof(*c));
                if (!c)
                        return error_set(err, -ENOMEM, "out of memory");
                c->job = j;
                c->work = (Aside) { .run = check_run, .done = check_done, .userdata = c };
                (void) snprintf(c->volid, sizeof(c->volid), "%s:%s", j->storage, j->volname);
                aside_begin(j->core, &c->work);
        }
        if (!c->is_done)
                return error_set(err, -EINPROGRESS, "volume '%s': reading its lease", c->volid);
        if (c->result < 0)
                return error_set(err, c->result, "%s", c->failure.text);
        if (lease_holds(&c->records.lease, j->core->node) && c->records.lease.generation == j->merge.generation)
                return 0;
        return error_set(err, -ESTALE,
                         "volume '%s': node '%s' lost its lease during the merge, so the snapshot was not removed; "
                         "check the image, and delete the snapshot again",
                         c->volid, j->core->node);
}

static int take_back(VolumeJob *j, json_object *ret, struct storaged_error *err)
{
        const StorageConfig *s = config_find(j->core->config, j->storage);
        int r = call_lock_answer(&j->moment, j->core, j->storage, WORKER_WANTS_LOCK, ret, err);

        if (r >= 0 && (!s || s->is_shared))
                r = check_lease(j, err);
        if (r < 0)
                return r;
        j->lock = TAKE(j->moment.lock);
        call_lock_deinit(&j->moment);
        volume_merge_deinit(j);
        j->use = volume_use_end(j->use);
        j->merge.is_unlocked = false;
        return 0;
}

int volume_merge_answer(VolumeJob *j, enum worker_question question, json_object *ret, struct storaged_error *err)
{
        if (question == WORKER_WANTS_LOCK)
                return take_back(j, ret, err);
        if (question == WORKER_COMMITS)
                return error_set(err, -ESTALE, "storage '%s': its worker must take the lock again first", j->storage);
        if (j->lock && volume_use_begin_merge(j) >= 0) {
                j->lock = cluster_lock_release(j->lock);
                j->merge.is_unlocked = true;
        }
        return 0;
}
