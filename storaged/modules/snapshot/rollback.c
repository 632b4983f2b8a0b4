/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest must not start with only some of its disks rolled back. So each disk is marked first, which keeps all nodes
 * from activating it, and its rollback removes the mark.
 *
 * After a crash the next storaged finishes it, if the last disk's mark shows that all were marked. It must be
 * certain that no guest has written meanwhile: libvirt's hook has refused it, its logical volumes were inactive, or
 * its files have kept their ctime.
 */
#include "core/record-kinds.h"
#include "modules/snapshot/change.h"

#include "base/log.h"
#include "core/config/traits.h"
#include "core/volume/lock.h"
#include "core/volume/state.h"
#include "modules/guest/domain/domain.h"

/* A volume that a move has marked can't be activated anyway. */
static int store_mark(Job *j, const VolumeMoveState *m, enum volume_move_phase replaced, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(freep) VolumeRecords *v = NULL;
        AUTO_JSON *o = NULL;
        int r = job_lock_volume(j, m->volume, LOCK_VOLUME, LOCK_WAIT_USEC, &lock, err)
                        ?: job_read_move_state(j, m->volume, &v, err);

        if (r < 0 || (v->move_state.state != replaced && v->move_state.state != MOVE_PHASE_ROLLING_BACK))
                return r;
        o = volume_move_state_to_json(m);
        return job_record_write(j, volume_move_state_get_kind(v->is_local), m->volume, o, lock, err);
}

static int call_disk(Job *j, Change *c, const ChangeDisk *d, enum volume_op op, struct storaged_error *err)
{
        return change_call(j, c, d, op, TEXTS("snapshot", op == VOLUME_ROLLBACK ? c->name : NULL), NULL, err);
}

static int read_ctime(Job *j, const char *volid, int64_t *ret, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        VolumeCall call = { VOLUME_STAT, storage };
        AUTO_JSON *row = NULL;
        int r = volid_split(volid, storage, &call.volname, err) ?: job_volume(j, &call, &row, err);

        *ret = json_get_int(row, "ctime", 0);
        return r;
}

/* Whether a write to it is now impossible, or would show. */
static bool seal_disk(Job *j, Change *c, ChangeDisk *d)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, d->storage);
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) VolumeRecords *v = NULL;
        AUTO(freep) char *volid = NULL;
        uint64_t now;

        if (!s || !s->type || str_printf(&volid, "%s:%s", d->storage, d->volname) < 0)
                return false;
        if (storage_get_volume_group(s)) {
                if (job_read_lease(j, volid, &v, &ignored) < 0 || call_disk(j, c, d, VOLUME_DEACTIVATE, &ignored) < 0)
                        return false;
                d->is_deactivated = !volume_is_free(v);
                return true;
        }
        if (s->type->naming != STORAGED_NAMING_FILE || read_ctime(j, volid, &d->ctime, &ignored) < 0 || d->ctime == 0)
                return false;
        now = clock_usec(CLOCK_REALTIME); /* a write in the same second would not show */
        return (uint64_t) d->ctime != now / USEC_PER_SEC ||
               job_sleep(j, USEC_PER_SEC - now % USEC_PER_SEC, &ignored) >= 0;
}

static bool seal(Job *j, Change *c)
{
        if (c->guest.owner == GUEST_LIBVIRT && domain_has_hook(job_get_core(j)))
                return true;
        CHANGE_EACH_DISK (d, c)
                if (!seal_disk(j, c, d))
                        return false;
        return true;
}

static int mark_disks(Job *j, Change *c, struct storaged_error *err)
{
        const ChangeDisk *end = &c->disks.items[c->disks.n - 1];
        AUTO(freep) char *last = NULL;
        int r = 0;

        if (seal(j, c) && str_printf(&last, "%s:%s", end->storage, end->volname) < 0)
                return error_oom(err);
        CHANGE_EACH_DISK (d, c) {
                AUTO(freep) char *volid = NULL;

                if (str_printf(&volid, "%s:%s", d->storage, d->volname) < 0)
                        return error_oom(err);
                r = r
                            ?: store_mark(j,
                                          &(VolumeMoveState) { MOVE_PHASE_ROLLING_BACK, volid, volid,
                                                               .node = job_get_core(j)->node, .id = c->name,
                                                               .last = last, .has_identity = d->ctime != 0,
                                                               .identity = d->ctime,
                                                               .since = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC },
                                          MOVE_PHASE_NONE, err);
        }
        return r;
}

int rollback_run(Job *j, Change *c, struct storaged_error *err)
{
        int r = mark_disks(j, c, err);

        CHANGE_EACH_DISK (d, c)
                r = r ?: call_disk(j, c, d, VOLUME_ROLLBACK, err);
        if (r < 0)
                job_log(j, "WARN: not all disks are rolled back: repeat the rollback before you start the guest");
        CHANGE_EACH_DISK (d, c)
                if (r >= 0 && d->is_deactivated)
                        r = call_disk(j, c, d, VOLUME_ACTIVATE, err);
        return r;
}

/* --- after a crash */

typedef VEC(VolumeMoveState) Marks;

static void marks_deinit(Marks *marks)
{
        VEC_EACH (m, marks)
                volume_move_state_deinit(m);
        VEC_DEINIT(marks);
}

static int add_own_marks(Job *j, const RecordKind *kind, Marks *marks, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList records = { 0 };
        int r = job_record_list(j, kind, &records, err);

        VEC_EACH (record, &records) {
                AUTO(volume_move_state_deinit) VolumeMoveState m = { 0 };

                if (volume_move_state_from_json(record->data, &m) < 0 || m.state != MOVE_PHASE_ROLLING_BACK ||
                    !m.last || !str_eq(m.node, job_get_core(j)->node))
                        continue;
                if (VEC_PUSH(marks, m) < 0)
                        return error_oom(err);
                m = (VolumeMoveState) { 0 };
        }
        return r;
}

/* The mark is read again under the lock: somebody may have repeated the rollback, and have used the disk since. */
static int finish_disk(Job *j, const VolumeMoveState *m, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(freep) VolumeRecords *v = NULL;
        AUTO_JSON *args = TEXTS("snapshot", m->id);
        char storage[STORAGE_ID_MAX];
        VolumeCall call = {
                VOLUME_ROLLBACK, storage, .args = args, .is_part = true, .is_repeated = true, .lock = &lock
        };
        int r = args ? volid_split(m->volume, storage, &call.volname, err) : error_oom(err);

        r = r ?: job_lock_volume(j, m->volume, LOCK_VOLUME, LOCK_WAIT_USEC, &lock, err);
        r = r ?: job_read_move_state(j, m->volume, &v, err);
        if (r != 0 || v->move_state.state != MOVE_PHASE_ROLLING_BACK)
                return r;
        r = job_volume(j, &call, NULL, err);
        if (r >= 0)
                log_info("finished the interrupted rollback of '%s' to '%s'", m->volume, m->id);
        return r;
}

/* 1: a file has changed. Only the administrator can tell whether that was the rollback or a guest. */
static int check_unchanged(Job *j, const Marks *marks, const VolumeMoveState *last, struct storaged_error *err)
{
        VEC_EACH (m, marks) {
                int64_t ctime = m->identity;
                int r = m->has_identity && str_eq(m->last, last->volume) ? read_ctime(j, m->volume, &ctime, err) : 0;

                if (r < 0 || volume_move_state_is_stale(m, ctime))
                        return r ?: 1;
        }
        return 0;
}

/* So that no start waits for it. */
static int give_up(Job *j, const Marks *marks, const VolumeMoveState *last, struct storaged_error *err)
{
        int r = 0;

        VEC_EACH (m, marks) {
                VolumeMoveState manual = *m;

                manual.last = NULL;
                if (r >= 0 && str_eq(m->last, last->volume))
                        r = store_mark(j, &manual, MOVE_PHASE_ROLLING_BACK, err);
        }
        return r;
}

static int finish_guest(Job *j, const Marks *marks, const VolumeMoveState *last, struct storaged_error *err)
{
        int r = check_unchanged(j, marks, last, err);

        if (r != 0)
                return r < 0 ? r : give_up(j, marks, last, err);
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
        int r = add_own_marks(j, &local_volume_move_state_record_kind, &marks, err)
                        ?: add_own_marks(j, &volume_move_state_record_kind, &marks, err);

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

const BackgroundTask rollback_background_task = {
        .name = "finish",
        .id = "rollbacks",
        .wake_on = WAKE_ON_READY,
        .run = finish_all,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't finish an interrupted rollback",
};
