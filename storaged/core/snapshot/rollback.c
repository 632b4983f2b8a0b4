/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest must not start with only some of its disks rolled back. So each disk is marked first, which keeps all nodes
 * from activating it, and its rollback removes the mark. The last disk is marked last and rolled back last. While it
 * has its mark, the rollback is decided, and is finished after a failure; without it, the other marks are dropped.
 */
#include "core/snapshot/change.h"

#include "base/log.h"
#include "core/volume/lock.h"
#include "core/volume/records.h"

#define LOCK_WAIT_USEC (60 * USEC_PER_SEC)

/* With MARK_NONE, it is removed. A volume that a move has marked can't be activated anyway. */
static int store_mark(Job *j, const Mark *m, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(freep) VolumeRecords *v = NULL;
        AUTO_JSON *o = NULL;
        int r = job_lock_volume(j, m->volume, LOCK_VOLUME, LOCK_WAIT_USEC, &lock, err)
                        ?: job_read_mark(j, m->volume, &v, err);

        if (r < 0 || (v->mark.state != MARK_NONE && v->mark.state != MARK_ROLLING_BACK))
                return r;
        if (m->state == MARK_NONE)
                return job_store_records(j, v, RECORDS_NO_MARK, lock, err);
        o = mark_to_json(m);
        return job_record_write(j, mark_get_kind(v->is_local), m->volume, o, lock, err);
}

int rollback_mark(Job *j, const Change *c, struct storaged_error *err)
{
        const ChangeDisk *last = &c->disks.items[c->disks.n - 1];
        AUTO(freep) char *from = NULL;
        int r = str_printf(&from, "%s:%s", last->storage, last->volname) < 0 ? error_oom(err) : 0;

        CHANGE_EACH_DISK (d, c) {
                AUTO(freep) char *volid = NULL;

                if (r < 0 || c->disks.n == 1)
                        break;
                if (str_printf(&volid, "%s:%s", d->storage, d->volname) < 0)
                        return error_oom(err);
                r = store_mark(j,
                               &(Mark) { MARK_ROLLING_BACK, volid, from, .node = job_get_core(j)->node, .id = c->name,
                                         .since = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC },
                               err);
                r = r ?: change_fault("rollback.marked", err);
        }
        return r;
}

/* --- after a failure */

static bool is_pending(const VolumeRecords *v, const char *node)
{
        return v->mark.state == MARK_ROLLING_BACK && str_eq(v->mark.node, node);
}

/* The hold shows that no command is at work on it, so the marks that are read now will not change. */
static int finish_held(Job *j, Mark *m, const char *storage, const char *volname, struct storaged_error *err)
{
        AUTO_JSON *args = TEXTS("snapshot", m->id);
        AUTO(freep) VolumeRecords *own = NULL, *last = NULL;
        int r = job_read_mark(j, m->volume, &own, err) ?: job_read_mark(j, m->from, &last, err);

        if (r < 0 || !is_pending(own, m->node))
                return r;
        if (last->mark.state != MARK_ROLLING_BACK) {
                m->state = MARK_NONE;
                return store_mark(j, m, err);
        }
        r = job_volume(j, &(VolumeCall) { VOLUME_ROLLBACK, storage, volname, args, .is_part = true, .has_hold = true },
                       NULL, err);
        if (r >= 0)
                log_info("volume '%s': finished its rollback to '%s'", m->volume, m->id);
        return r;
}

static int finish_one(Job *j, Mark *m, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        VolumeHold *hold = NULL;
        const char *volname;
        int r = volid_split(m->volume, storage, &volname, err)
                        ?: volume_hold_snapshots(job_get_core(j), storage, volname, &hold, err);

        r = r ?: finish_held(j, m, storage, volname, err);
        (void) hold_free(hold);
        return r;
}

/* Two passes, so that each guest's last disk waits for its others. One guest's failure delays no other guest. */
static int finish_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList marks = { 0 };
        AUTO(strlist_deinit) StrList failed = STRLIST_INIT;
        struct storaged_error why = STORAGED_ERROR_INIT;

        (void) data;
        if (job_record_list(j, RECORD_LOCAL_MARK, &marks, &why) < 0 ||
            job_record_list(j, RECORD_MARK, &marks, &why) < 0)
                return job_check_stop(j, err) ?: DUTY_E_AGAIN;
        for (size_t i = 0; i < 2 * marks.n; i++) {
                AUTO(mark_deinit) Mark m = { 0 };

                if (mark_from_json(marks.items[i % marks.n].data, &m) < 0 || m.state != MARK_ROLLING_BACK ||
                    !str_eq(m.node, job_get_core(j)->node) || str_eq(m.volume, m.from) != (i >= marks.n) ||
                    strlist_has(&failed, m.from) || finish_one(j, &m, &why) >= 0)
                        continue;
                *err = why;
                if (strlist_adds(&failed, m.from) < 0)
                        return error_oom(err);
        }
        return failed.n > 0 ? err->code : 0;
}

const Duty rollback_duty = {
        .name = "finish",
        .id = "rollbacks",
        .wake_on = DUTY_ON_READY,
        .run = finish_all,
        .failure = "can't finish the rollback of a guest",
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 10 * USEC_PER_SEC,
};
