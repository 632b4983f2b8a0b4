/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest must not start with only some of its disks rolled back. So each disk is marked first, which keeps all nodes
 * from activating it, and its rollback removes the mark.
 *
 * After a crash the next storaged finishes it, if the last disk's mark shows that all were marked. That is only for
 * guests behind libvirt's hook: any other may have been started without storaged, and have written meanwhile.
 */
#include "core/snapshot/change.h"

#include "base/log.h"
#include "core/guest/domain.h"
#include "core/volume/lock.h"
#include "core/volume/records.h"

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
        const ChangeDisk *end = &c->disks.items[c->disks.n - 1];
        AUTO(freep) char *last = NULL;
        int r = 0;

        if (c->guest.owner == GUEST_LIBVIRT && domain_has_hook(job_get_core(j)) &&
            str_printf(&last, "%s:%s", end->storage, end->volname) < 0)
                return error_oom(err);
        CHANGE_EACH_DISK (d, c) {
                AUTO(freep) char *volid = NULL;

                if (str_printf(&volid, "%s:%s", d->storage, d->volname) < 0)
                        return error_oom(err);
                r = r
                            ?: store_mark(j,
                                          &(Mark) { MARK_ROLLING_BACK, volid, volid, .node = job_get_core(j)->node,
                                                    .id = c->name, .last = last,
                                                    .since = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC },
                                          err);
        }
        return r;
}

/* --- after a crash */

typedef VEC(Mark) Marks;

static void marks_deinit(Marks *marks)
{
        VEC_EACH (m, marks)
                mark_deinit(m);
        VEC_DEINIT(marks);
}

static int add_own_marks(Job *j, enum record_kind kind, Marks *marks, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList records = { 0 };
        int r = job_record_list(j, kind, &records, err);

        VEC_EACH (record, &records) {
                AUTO(mark_deinit) Mark m = { 0 };

                if (mark_from_json(record->data, &m) < 0 || m.state != MARK_ROLLING_BACK || !m.last ||
                    !str_eq(m.node, job_get_core(j)->node))
                        continue;
                if (VEC_PUSH(marks, m) < 0)
                        return error_oom(err);
                m = (Mark) { 0 };
        }
        return r;
}

/* The mark is read again under the lock: somebody may have repeated the rollback, and have used the disk since. */
static int finish_disk(Job *j, const Mark *m, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(freep) VolumeRecords *v = NULL;
        AUTO_JSON *args = TEXTS("snapshot", m->id);
        char storage[STORAGE_ID_MAX];
        VolumeCall call = { VOLUME_ROLLBACK, storage, .args = args, .is_part = true, .lock = &lock };
        int r = args ? volid_split(m->volume, storage, &call.volname, err) : error_oom(err);

        r = r ?: job_lock_volume(j, m->volume, LOCK_VOLUME, LOCK_WAIT_USEC, &lock, err);
        r = r ?: job_read_mark(j, m->volume, &v, err);
        if (r != 0 || v->mark.state != MARK_ROLLING_BACK)
                return r;
        r = job_volume(j, &call, NULL, err);
        if (r >= 0)
                log_info("finished the interrupted rollback of '%s' to '%s'", m->volume, m->id);
        return r;
}

static int finish_guest(Job *j, const Marks *marks, const Mark *last, struct storaged_error *err)
{
        int r = 0;

        VEC_EACH (m, marks)
                if (m != last && str_eq(m->last, last->volume) && !str_eq(m->id, last->id))
                        return 0; /* a rollback to another snapshot was interrupted while it marked the disks */
        VEC_EACH (m, marks)
                if (r >= 0 && m != last && str_eq(m->last, last->volume))
                        r = finish_disk(j, m, err);
        return r < 0 ? r : finish_disk(j, last, err);
}

static int finish_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(marks_deinit) Marks marks = { 0 };
        int r = add_own_marks(j, RECORD_LOCAL_MARK, &marks, err) ?: add_own_marks(j, RECORD_MARK, &marks, err);

        (void) data;
        if (r < 0)
                return r;
        VEC_EACH (m, &marks) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (str_eq(m->last, m->volume) && finish_guest(j, &marks, m, &why) < 0)
                        r = error_set(err, why.code, "%s", why.text);
        }
        return r;
}

static void on_ready(Core *c, const DutyEvent *e)
{
        (void) e;
        if (domain_has_hook(c))
                duty_want(c, &rollback_duty, 0);
}

const Duty rollback_duty = {
        .name = "finish",
        .id = "rollbacks",
        .wake_on = DUTY_ON_READY,
        .on_event = on_ready,
        .run = finish_all,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't finish an interrupted rollback",
};
