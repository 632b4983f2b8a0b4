/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Releases the storage's lock during a snapshot merge. A merge may take hours, and on some storages every guest start
 * and stop needs the same lock. So the worker may release the lock meanwhile, if this node alone holds the volume's
 * lease. The lease and an operation lock then protect the volume. The worker gets the lock back only if the lease is
 * unchanged, because another node may have taken it over.
 *
 * A worker that zeroes new space releases the lock, too. That space belongs to no volume yet, so nothing has to be
 * protected meanwhile. But an enlargement gets the lock back only if it is still allowed.
 */
#include "base/try.h"
#include "core/volume/volume-job.h"

#include <errno.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "wire/error-objects.h"

/* The job that takes the lock back. The job may outlive its request. */
struct Relock {
        VolumeJob *request; /* NULL once the request has ended */
        const VolumeOp *op;
        char volid[VOLID_MAX];
};

static int check_lease_is_kept(const VolumeJob *v, const VolumeRecords *now, struct storaged_error *err)
{
        if (!lease_holds(&now->lease, v->core->node) || now->lease.generation != v->records->lease.generation)
                return error_set(err, -ESTALE,
                                 "volume '%s': " MSG(NODE_LOST_LEASE_DURING_MERGE,
                                                     "node '%s' lost its lease during the merge, so the snapshot was "
                                                     "not removed; check the image, and delete the snapshot again"),
                                 v->volid, v->core->node);
        return 0;
}

static int relock(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(freep) VolumeRecords *now = NULL;
        const Relock *k = data;
        VolumeJob *v;

        (void) ret;
        TRY(job_lock_volume(j, k->volid, volume_op_get_scope(k->op), LOCK_WAIT_LONG_USEC, &lock, err));
        if (volume_op_has(k->op, OP_VOLUME))
                TRY(job_read_records(j, k->volid, &now, err));
        v = k->request;
        if (!v)
                return 0;
        if (now && v->zeroes)
                TRY(volume_access_next(now, &v->access, err));
        else if (now)
                TRY(check_lease_is_kept(v, now, err));
        v->lock = TAKE(lock);
        return 0;
}

static void on_relocked(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        AUTO(freep) Relock *k = userdata;

        (void) reply;
        if (!k->request)
                return;
        k->request->merge.relock = NULL;
        if (err)
                k->request->failure = *err;
}

void volume_merge_end(VolumeJob *v)
{
        v->merge.is_leased = false;
        if (v->merge.relock)
                TAKE(v->merge.relock)->request = NULL;
}

int volume_merge_answer(VolumeJob *v, enum worker_question question, struct storaged_error *err)
{
        if (question == WORKER_RETURNS_LOCK) {
                v->lock = cluster_lock_release(v->lock);
                return 0;
        }
        if (question == WORKER_COMMITS)
                return error_set(err, -ESTALE,
                                 "storage '%s': " MSG(WORKER_MUST_TAKE_LOCK_AGAIN_FIRST,
                                                      "its worker must take the lock again first"),
                                 v->storage);
        if (v->failure.code < 0)
                return error_quote(err, v->failure.code, &v->failure, "%s", v->failure.text);
        if (!v->merge.relock) {
                Relock *k = v->merge.relock = xcalloc(1, sizeof(*k));

                k->request = v;
                k->op = v->op;
                (void) snprintf(k->volid, sizeof(k->volid), "%s", v->volid);
                job_begin(v->core, &(JobSpec) { v->op->name, v->volid, .run = relock, .data = k }, on_relocked, k);
        }
        return error_set(err, -EINPROGRESS, "storage '%s': " MSG(WAITING_LOCK, "waiting for its lock"), v->storage);
}
