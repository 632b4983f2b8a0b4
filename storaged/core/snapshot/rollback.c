/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest must not start with only some of its disks rolled back. So each disk is marked first, which keeps all nodes
 * from activating it, and its rollback removes the mark. After a failure the marks stay until the rollback is repeated.
 * It is never finished unasked, since a guest that was started without storaged may have written meanwhile.
 */
#include "core/snapshot/change.h"

#include "core/volume/lock.h"
#include "core/volume/records.h"

#define LOCK_WAIT_USEC (60 * USEC_PER_SEC)

/* A volume that a move has marked can't be activated anyway. */
static int store_mark(Job *j, const Mark *m, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(freep) VolumeRecords *v = NULL;
        AUTO_JSON *o = NULL;
        int r = job_lock_volume(j, m->volume, LOCK_VOLUME, LOCK_WAIT_USEC, &lock, err)
                        ?: job_read_mark(j, m->volume, &v, err);

        if (r < 0 || (v->mark.state != MARK_NONE && v->mark.state != MARK_ROLLING_BACK))
                return r;
        o = mark_to_json(m);
        return job_record_write(j, mark_get_kind(v->is_local), m->volume, o, lock, err);
}

int rollback_mark(Job *j, const Change *c, struct storaged_error *err)
{
        int r = 0;

        CHANGE_EACH_DISK (d, c) {
                AUTO(freep) char *volid = NULL;

                if (str_printf(&volid, "%s:%s", d->storage, d->volname) < 0)
                        return error_oom(err);
                r = r
                            ?: store_mark(j,
                                          &(Mark) { MARK_ROLLING_BACK, volid, volid, .node = job_get_core(j)->node,
                                                    .id = c->name, .since = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC },
                                          err);
        }
        return r;
}
