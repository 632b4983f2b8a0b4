/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/snapshot/announce.h"

#include "base/alloc.h"
#include "base/boot-id.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/nodes/nodes.h"
#include "core/volume/access.h"
#include "core/volume/lock.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "modules/snapshot/snapshot.h"
#include "wire/json-literal.h"

/* Proxmox VE needs a few seconds to finish a merge itself. */
#define FINISH_DELAY_USEC (10 * USEC_PER_SEC)

const char *const announcement_names[] = { "check", "merging", "merged", "rollback", "no-rollback", NULL };

typedef struct Announcing {
        Announce request;
        ClusterLock *lock;
        VolumeRecords *records;
} Announcing;

static void announcing_deinit(Announcing *a)
{
        (void) cluster_lock_release(a->lock);
        free(a->records);
}

static int store(Job *j, const Announcing *a, enum volume_move_phase phase, const char *last,
                 struct storaged_error *err)
{
        char boot[BOOT_ID_SIZE] = "";
        const VolumeMoveState state = { .state = phase,
                                        .volume = (char *) a->request.volid,
                                        .from = (char *) a->request.volid,
                                        .node = job_get_core(j)->node,
                                        .id = (char *) a->request.snapshot,
                                        .last = (char *) last,
                                        .boot = boot,
                                        .since = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC };
        AUTO_JSON *record = NULL;

        (void) boot_id_read(boot); /* without it, the state counts as one of an earlier boot */
        record = volume_move_state_to_json(&state);
        return job_record_write(j, volume_move_state_get_kind(a->records->is_local), a->request.volid, record, a->lock,
                                err);
}

static int announce_merge(Job *j, const Announcing *a, struct storaged_error *err)
{
        const VolumeRecords *v = a->records;
        const enum volume_move_phase found = v->move_state.state;
        Core *c = job_get_core(j);

        /* Without a lease no guest runs on the volume, so no QEMU will switch. */
        if (a->request.what == ANNOUNCE_MERGING && (volume_is_free(v) || found == MOVE_PHASE_MERGED))
                return 0;
        if (volume_get_place(v, c->node) == HELD_ELSEWHERE)
                return volume_refuse(v, err);
        if (found != MOVE_PHASE_NONE && !volume_move_phase_is_of_merge(found))
                return volume_access_next(v, &(VolumeAccess) { TO_RUN, c->node }, err);
        if (a->request.what == ANNOUNCE_CHECK)
                return 0;
        if (a->request.what == ANNOUNCE_MERGING)
                return store(j, a, MOVE_PHASE_MERGING, NULL, err);
        TRY(store(j, a, MOVE_PHASE_MERGED, a->request.volid, err));
        background_task_schedule(c, &merge_background_task, FINISH_DELAY_USEC);
        return 0;
}

/* Any other move state keeps the guest from starting anyway. */
static int announce_rollback(Job *j, const Announcing *a, struct storaged_error *err)
{
        const enum volume_move_phase found = a->records->move_state.state;

        if (a->request.what == ANNOUNCE_ROLLBACK && (found == MOVE_PHASE_NONE || found == MOVE_PHASE_ROLLING_BACK))
                return store(j, a, MOVE_PHASE_ROLLING_BACK, a->request.last, err);
        if (a->request.what == ANNOUNCE_NO_ROLLBACK && found == MOVE_PHASE_ROLLING_BACK)
                return job_store_records(j, a->records, RECORDS_NO_MOVE_STATE, a->lock, err);
        return 0;
}

static int run(Job *j, Announcing *a, json_object **ret, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        struct storaged_volname name;
        const StorageConfig *s;
        const char *volname;
        bool was_unfinished;

        TRY(volid_split(a->request.volid, storage, &volname, err));
        s = core_find_usable(job_get_core(j), storage, err);
        if (!s)
                return err->code;
        TRY(volume_parse_leased(s, volname, &name, err));
        TRY(node_check_quorum(job_get_core(j), s, err));
        TRY(job_lock_volume(j, a->request.volid, LOCK_ACTIVATION, LOCK_WAIT_USEC, &a->lock, err));
        TRY(job_read_records(j, a->request.volid, &a->records, err));
        was_unfinished = a->records->move_state.state != MOVE_PHASE_NONE;
        TRY(a->request.what >= ANNOUNCE_ROLLBACK ? announce_rollback(j, a, err) : announce_merge(j, a, err));
        *ret = JSON_OBJECT(J_BOOL01("unfinished", was_unfinished));
        return 0;
}

int job_announce_in_task(Job *j, const Announce *request, json_object **ret, struct storaged_error *err)
{
        AUTO(announcing_deinit) Announcing a = { .request = *request };

        return run(j, &a, ret, err);
}

int job_announce(Job *j, const Announce *request, json_object **ret, struct storaged_error *err)
{
        job_rename(j, NULL, request->volid);
        return job_announce_in_task(j, request, ret, err);
}
