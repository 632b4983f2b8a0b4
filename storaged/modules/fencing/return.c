/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/fencing/return.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/job/task.h"
#include "core/nodes/fenced.h"
#include "core/nodes/node-call.h"
#include "core/nodes/nodes.h"
#include "core/storage/group.h"
#include "core/storage/storage-aliases.h"
#include "core/volume/lock.h"
#include "core/volume/records.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "host/guest-process.h"
#include "modules/fencing/module-state.h"
#include "modules/guest/inventory.h"
#include "modules/guest/volumes.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define END_WAIT_USEC (20 * USEC_PER_SEC)
#define END_POLL_USEC (100 * USEC_PER_MSEC)

/*
 * Whether the fence on one storage also keeps the node off another one. A blocklist applies to a whole Ceph cluster.
 * The definitions don't show which cluster that is, as its monitors have many spellings, so any other one counts.
 */
static bool fence_covers(const StorageConfig *fenced, const StorageConfig *other)
{
        const char *vg = storage_get_volume_group(fenced);

        if (storage_get_traits(fenced)->cluster_id_length > 0 && storage_get_traits(other)->cluster_id_length > 0)
                return true;
        return (vg && str_eq(vg, storage_get_volume_group(other))) || storage_overlaps(fenced, other);
}

bool return_is_cut_off(const Core *c, json_object *fenced, const char *node, const char *id)
{
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (fenced_is_proven(fenced, node, s->id) && fence_covers(s, config_find(c->config, id)))
                        return true;
        }
        return fenced_is_proven(fenced, node, id);
}

typedef struct Return {
        json_object *fenced;
        json_object *entry; /* this node's, borrowed from `fenced` */
        StrList lost;       /* the volumes that this node held when it was fenced, and holds no longer */
        Inventory guests;
        VEC(const Guest *) old_guests;
} Return;

static void return_deinit(Return *r)
{
        json_object_put(r->fenced);
        strlist_deinit(&r->lost);
        inventory_deinit(&r->guests);
        VEC_DEINIT(&r->old_guests);
}

static int need_reboot(struct storaged_error *err, const char *reason, const char *object)
{
        return error_set(err, -EBUSY, "%s %s", reason, object);
}

/* Whether a row of the fence concerns the volume's storage, whatever its state. */
static bool is_behind_fence(const Core *c, const Return *r, const char *volid)
{
        char id[STORAGE_ID_MAX];
        const char *volname;

        if (volid_split(volid, id, &volname, NULL) < 0)
                return false;
        json_object_object_foreach (json_get(r->entry, "storages"), fenced, row)
                if (json_get(row, "params") &&
                    (str_eq(fenced, id) || fence_covers(config_find(c->config, fenced), config_find(c->config, id))))
                        return true;
        return false;
}

/* A lock manager has dropped this node's locks, which it can't get back for the guests that still run. */
static int check_no_lock_manager(const Core *c, const Return *r, struct storaged_error *err)
{
        json_object_object_foreach (json_get(r->entry, "storages"), id, row) {
                AUTO(vg_record_deinit) VgRecord group = { 0 };
                const StorageConfig *s = config_find(c->config, id);

                (void) row;
                if (!storage_get_volume_group(s))
                        continue;
                group_read_record(c, s, &group);
                if (!vg_record_exists(&group) || group.has_locks)
                        return need_reboot(err, "a lock manager may have dropped its locks of storage", id);
        }
        return 0;
}

/* Reads each lease under its lock, so that a takeover which is under way has ended. */
static int find_lost_volumes(Job *j, Return *r, struct storaged_error *err)
{
        JSON_EACH (one, json_get(r->entry, "held")) {
                AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
                AUTO(freep) VolumeRecords *records = NULL;
                const char *volid = json_object_get_string(one);

                TRY(job_lock_volume(j, volid, LOCK_ACTIVATION, LOCK_WAIT_BRIEF_USEC, &lock, err));
                TRY(job_read_lease(j, volid, &records, err));
                if (!volume_is_held_by(records, job_get_core(j)->node))
                        strlist_append(&r->lost, volid);
        }
        return 0;
}

/* Returns 1 if the guest was taken over, 0 if it may go on, and -EBUSY in doubt. */
static int judge_guest(Job *j, const Return *r, const Guest *g, struct storaged_error *err)
{
        AUTO(guest_volumes_deinit) GuestVolumes volumes = { 0 };
        const Core *c = job_get_core(j);
        const char *doubtful = NULL;

        TRY(job_guest_volumes(j, g, &volumes, err));
        VEC_EACH (v, &volumes) {
                AUTO(freep) VolumeRecords *records = NULL;

                if (v->lease != DISK_REF_LEASE_TAKE)
                        continue;
                TRY(job_read_records(j, v->volid, &records, err));
                if (records->is_shared_disk || volume_is_held_by(records, c->node))
                        continue;
                for (size_t i = 0; i < records->n_ids; i++)
                        if (strlist_has(&r->lost, records->ids[i].volid))
                                return g->pid > 0 && !g->is_container
                                               ? 1
                                               : need_reboot(err, "storaged can't end its instance of guest", g->id);
                /* A guest of Proxmox VE whose configuration is still here has run nowhere else. */
                if (is_behind_fence(c, r, v->volid) && (g->owner != GUEST_PVE || !volume_is_free(records)))
                        doubtful = v->volid;
        }
        return doubtful ? need_reboot(err, "a guest runs there without the lease of volume", doubtful) : 0;
}

static int end_guest(Job *j, const Guest *g, struct storaged_error *err)
{
        AUTO_JSON *process = JSON_OBJECT(J_UINT("pid", g->pid), J_STRING("started", g->started));
        const uint64_t end_usec = now_usec() + END_WAIT_USEC;

        log_warning("guest %s was taken over while this node was fenced: ending its old instance here", g->id);
        guest_process_kill(process);
        while (!guest_process_has_ended(process, 0)) {
                if (now_usec() > end_usec)
                        return need_reboot(err, "the kernel has not ended its instance of guest", g->id);
                TRY(job_sleep(j, END_POLL_USEC, err));
        }
        return 0;
}

/* A device may have cached writes, or another process that has it open. Its removal shows that it has neither. */
static int remove_device(Job *j, const char *volid, struct storaged_error *err)
{
        char id[STORAGE_ID_MAX];
        const StorageConfig *s;
        const char *volname;
        int r;

        TRY(volid_split(volid, id, &volname, err));
        s = config_find(job_get_core(j)->config, id);
        if (!storage_get_volume_group(s) && !storage_maps_images(s))
                return 0;
        r = job_volume_by_id(j, (VolumeCall) { VOLUME_DEACTIVATE }, volid, json_empty_object(), NULL, err);
        return r == -ENOENT ? 0 : r;
}

/* A move, an import or a merge from before the fence may still write where another node has undone it. */
static int check_no_old_task(Core *c, struct storaged_error *err)
{
        FencingModuleState *state = fencing_module_state(c);

        if (state->returned_usec == 0)
                state->returned_usec = now_usec();
        if (task_store_count_running(c->tasks, state->returned_usec) > 0)
                return error_set(err, -EBUSY,
                                 MSG(RUNS_TASK_FROM_BEFORE_RETURN,
                                     "it still runs a task from before its return; see `pvesm task list` there"));
        return 0;
}

int job_return_end_old_guests(Job *j, struct storaged_error *err)
{
        AUTO(return_deinit) Return r = { 0 };
        Core *c = job_get_core(j);

        TRY(node_check_quorum(c, NULL, err));
        TRY(job_fenced_read(j, &r.fenced, err));
        r.entry = json_get(r.fenced, c->node);
        if (!fenced_is_automatic(r.fenced, c->node) || !json_get(r.entry, "held"))
                return error_set(err, -EBUSY,
                                 MSG(HELD_VOLUMES_NOT_RECORDED, "its record does not say which volumes it held"));
        TRY(find_lost_volumes(j, &r, err));
        TRY(job_inventory_here(j, &(InventoryQuery) { INVENTORY_ALL }, &r.guests, err));
        INVENTORY_EACH (g, &r.guests)
                if (g->is_running && TRY(judge_guest(j, &r, g, err)) > 0)
                        VEC_APPEND(&r.old_guests, g);
        VEC_EACH (g, &r.old_guests)
                TRY(end_guest(j, *g, err));
        VEC_EACH (volid, &r.lost)
                TRY(remove_device(j, *volid, err));
        TRY(check_no_lock_manager(c, &r, err));
        return check_no_old_task(c, err);
}

int job_return_ask(Job *j, const char *node, struct storaged_error *err)
{
        return job_node_call(j, &(NodeCall) { node, "POST", { "fence-return" } }, NULL, err);
}
