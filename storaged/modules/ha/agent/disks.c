/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Takes over and releases the volumes of HA guests. The holder of each lease is checked separately: the manager's order
 * to start proves nothing about that node, which need not be the guest's last owner.
 */
#include "modules/ha/agent/disks.h"

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/job/each.h"
#include "core/nodes/node-call.h"
#include "core/nodes/proof.h"
#include "core/volume/settle.h"
#include "core/volume/access.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "modules/fencing/fencing-state.h"
#include "modules/ha/lasting-locks.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define TAKEOVERS_AT_ONCE 8
/* the name under which file storages list QEMU's lock among a volume's holders */
#define IMAGE_LOCK "QEMU (image lock)"

static int call(Job *j, enum volume_op op, const char *volid, json_object *args, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;
        char storage[STORAGE_ID_MAX];
        const char *volname;

        TRY(volid_split(volid, storage, &volname, err));
        return job_volume(j, &(VolumeCall) { op, storage, volname, args, .is_part = true }, &answer, err);
}

typedef struct Taking {
        const StrList *volumes;
        StrList *active;
} Taking;

/* Returns a positive value if the volume must be taken over from `holder`, and 0 once that node has released it. */
static int ask_or_prove(Job *j, const VolumeRecords *v, const char *holder, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        const ProofQuestion q = { holder, storage, .volid = v->volid, .boot = volume_get_holder_boot(v, holder),
                                  .is_for_ha_guest = true };
        const NodeCall release = { holder, "POST", { "storage", storage, "release" }, { { "volume", v->volid } } };
        const char *volname;
        enum proof proof;

        TRY(volid_split(v->volid, storage, &volname, err));
        proof = (enum proof) TRY(job_proof_find(j, &q, err));
        if (proof != PROOF_NONE) {
                job_log(j, "node '%s' holds volume '%s': taking it over", holder, v->volid);
                return 1;
        }
        if (!fencing_state_is_online(job_get_core(j), holder))
                return job_proof_require(j, &q, err);
        job_log(j, "node '%s' holds volume '%s': asking it to release that", holder, v->volid);
        return job_node_call(j, &release, NULL, err);
}

static int take(Job *j, const VolumeRecords *v, StrList *active, struct storaged_error *err)
{
        AUTO_JSON *args = settle_make_takeover_args(&(Settling) { .is_for_ha_guest = true });
        const char *holders[2];
        const size_t n = volume_list_other_holders(v, job_get_core(j)->node, holders);
        bool needs_takeover = false;

        for (size_t i = 0; i < n; i++)
                needs_takeover |= TRY(ask_or_prove(j, v, holders[i], err)) > 0;
        if (!needs_takeover)
                return 0;
        TRY(call(j, VOLUME_ACTIVATE, v->volid, args, err));
        strlist_append(active, v->volid);
        return 0;
}

static bool is_elsewhere(const VolumeRecords *v, const char *node)
{
        return !volume_is_free(v) && volume_get_place(v, node) != HELD_HERE;
}

static int take_one(Job *j, size_t i, void *data, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;
        const Taking *t = data;

        TRY(job_settle_volume(j, &(Settling) { t->volumes->items[i], .is_for_ha_guest = true }, err));
        TRY(job_read_records(j, t->volumes->items[i], &v, err));
        if (!is_elsewhere(v, job_get_core(j)->node))
                return 0;
        return take(j, v, t->active, err);
}

int job_ha_disks_take(Job *j, const StrList *volumes, StrList *ret_active, struct storaged_error *err)
{
        return job_each(j, volumes->n, TAKEOVERS_AT_ONCE, take_one, &(Taking) { volumes, ret_active }, err);
}

/* Whether QEMU has locked the image. Returns false if the storage can't tell, because the start will show it. */
static bool is_locked(Job *j, const char *storage, const char *volname)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const StorageConfig *s = config_find(job_get_core(j)->config, storage);
        AUTO_JSON *rows = NULL;

        /*
         * Check only file storages. Only files have QEMU's image locks, and other storages take long to list who has a
         * volume open.
         */
        if (!s || !storage_config_get(s, "path") ||
            job_volume(j, &(VolumeCall) { VOLUME_HOLDERS, storage, volname, .is_part = true }, &rows, &ignored) < 0)
                return false;
        for (size_t i = 0; i < json_count_rows(rows); i++)
                if (str_eq(json_get_string(json_get_row(rows, i), "what"), IMAGE_LOCK) &&
                    json_get_bool(json_get_row(rows, i), "exclusive", false))
                        return true;
        return false;
}

static int refuse_locked(const Core *c, const char *storage, const char *volid, struct storaged_error *err)
{
        if (ha_has_lasting_locks(c, storage))
                return error_set(err, -ENOLCK,
                                 MSG(STILL_IMAGE_LOCK_ANOTHER_QEMU_NFS,
                                     "volume '%s' still has the image lock of another QEMU, and an NFS 3 server never "
                                     "drops it: boot the lost node, or clear that node's locks on the server"),
                                 volid);
        return error_set(err, -ENOLCK,
                         MSG(STILL_IMAGE_LOCK_ANOTHER_QEMU, "volume '%s' still has the image lock of another QEMU"),
                         volid);
}

int job_ha_disks_check_unlocked(Job *j, const StrList *volumes, struct storaged_error *err)
{
        for (size_t i = 0; i < volumes->n; i++) {
                char storage[STORAGE_ID_MAX];
                const char *volname;

                if (volid_split(volumes->items[i], storage, &volname, NULL) >= 0 && is_locked(j, storage, volname))
                        return refuse_locked(job_get_core(j), storage, volumes->items[i], err);
        }
        return job_check_stop(j, err);
}

int job_ha_disks_check_not_moving(Job *j, const StrList *volumes, struct storaged_error *err)
{
        for (size_t i = 0; i < volumes->n; i++) {
                AUTO(freep) VolumeRecords *v = NULL;

                TRY(job_read_records(j, volumes->items[i], &v, err));
                if (v->is_moving && volume_is_held_by(v, v->move_state.node) &&
                    fencing_state_is_online(job_get_core(j), v->move_state.node))
                        TRY(volume_access_next(v, &(VolumeAccess) { TO_RUN, v->move_state.node }, err));
        }
        return 0;
}

int job_ha_disks_activate(Job *j, const StrList *volumes, const StrList *except, struct storaged_error *err)
{
        for (size_t i = 0; i < volumes->n; i++)
                if (!strlist_has(except, volumes->items[i]))
                        TRY(call(j, VOLUME_ACTIVATE, volumes->items[i], NULL, err));
        return 0;
}

int job_ha_disks_release(Job *j, const StrList *volumes, struct storaged_error *err)
{
        for (size_t i = 0; i < volumes->n; i++) {
                AUTO(freep) VolumeRecords *v = NULL;

                TRY(job_read_records(j, volumes->items[i], &v, err));
                if (volume_is_held_by(v, job_get_core(j)->node))
                        TRY(call(j, VOLUME_DEACTIVATE, volumes->items[i], NULL, err));
        }
        return 0;
}

static enum ha_disks_place locate(const Core *c, const VolumeRecords *v)
{
        const char *holders[2];
        size_t n = volume_list_other_holders(v, c->node, holders), n_off = 0;

        if (!is_elsewhere(v, c->node))
                return volume_is_free(v) ? HA_DISKS_FREE : HA_DISKS_HERE;
        for (size_t i = 0; i < n; i++) {
                const Member *m = membership_find(c->members, holders[i]);

                n_off += m && m->is_confirmed_off;
        }
        return n > 0 && n_off == n ? HA_DISKS_ORPHANED : HA_DISKS_ELSEWHERE;
}

int job_ha_disks_locate(Job *j, const StrList *volumes, enum ha_disks_place *ret, struct storaged_error *err)
{
        enum ha_disks_place place = HA_DISKS_FREE;

        for (size_t i = 0; i < volumes->n && place != HA_DISKS_ELSEWHERE; i++) {
                AUTO(freep) VolumeRecords *v = NULL;

                TRY(job_read_records(j, volumes->items[i], &v, err));
                if (locate(job_get_core(j), v) > place)
                        place = locate(job_get_core(j), v);
        }
        *ret = place;
        return 0;
}
