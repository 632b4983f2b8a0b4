/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Settles the moves of lost nodes (core/volume/settle.h). Their journals can't be read, so the volumes' move states and
 * the guest's configuration decide which copy is kept. Every node tries this, under one lock, and each step can be
 * repeated. If the lost node returns, it changes only those volumes that still have the move states of its move.
 */
#include "base/try.h"
#include "core/record-kinds.h"
#include "modules/move/parts.h"

#include "base/alloc.h"
#include "base/log.h"
#include "cluster/membership.h"
#include "core/volume/lock.h"
#include "core/volume/state.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/ha-volumes.h"
#include "modules/move/outcome.h"
#include "wire/json-literal.h"

/* --- finding out which copy is live */

/*
 * Finds what manages the guest that is recorded with the volume, or GUEST_NONE. Only those records count that a move
 * writes before the guest continues: a <vmid>.conf, and the definition of an HA guest.
 */
static int find_owner(Job *j, const char *volid, enum guest_owner *ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory recorded = { 0 };
        const Guest *g;

        TRY(job_inventory_of_configs(j, volid, &recorded, err));
        TRY(job_add_ha_volumes(j, &(InventoryQuery) { INVENTORY_ALL, .volid = volid }, &recorded, err));
        g = inventory_find_configured(&recorded, volid, NULL);
        *ret = g ? g->owner : GUEST_NONE;
        VEC_EACH (volume, &recorded.ha_volumes)
                if (!g && !volume->is_of_unit && volume->is_managed)
                        *ret = GUEST_LIBVIRT;
        return 0;
}

/* Other definitions are published a little later. So they can show that a switch took place, but not the opposite. */
static int is_published(Job *j, const char *volid, const char *node, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory published = { 0 };
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;

        strlist_append(&nodes, node);
        TRY(job_add_published_guests(j, &nodes, &published, err));
        INVENTORY_EACH (g, &published) {
                const DiskRef *drive = guest_find_drive(g, volid);

                if (g->owner == GUEST_LIBVIRT && drive && drive->is_configured)
                        return 1;
        }
        return 0;
}

int lost_find_live(Job *j, const VolumeMoveState *source, enum move_side *ret, struct storaged_error *err)
{
        LostMoveFacts f = { source->state, source->is_guarded };

        if (source->state == MOVE_PHASE_SWITCHING && source->to) {
                TRY(find_owner(j, source->from, &f.of_source, err));
                TRY(find_owner(j, source->to, &f.of_target, err));
                if (f.of_target == GUEST_NONE && TRY(is_published(j, source->to, source->node, err)))
                        f.of_target = GUEST_LIBVIRT;
        }
        *ret = outcome_without_journal(&f);
        return 0;
}

/* --- settling one move */

typedef struct LostMove {
        const Settling *settling;
        const char *node;
        Move move;
        MoveDisk disk; /* only `from` and `to` are set; `to` may be NULL */
} LostMove;

static int has_proof(Job *j, const LostMove *l, const char *volid, struct storaged_error *err)
{
        return TRY(job_settle_find_proof(j, l->settling, volid, l->node, err)) != PROOF_NONE;
}

static int end_lease(Job *j, const LostMove *l, const char *volid, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;

        TRY(job_read_records(j, volid, &v, err));
        if (volume_is_free(v))
                return 0;
        if (volume_is_held_by(v, l->node))
                TRY(move_call(j, VOLUME_ACTIVATE, volid, settle_make_takeover_args(l->settling), NULL, err));
        return move_do(j, VOLUME_DEACTIVATE, volid, err);
}

/* The source is usable from here on, even if the target can't be dropped yet. */
static int undo_move(Job *j, LostMove *l, struct storaged_error *err)
{
        if (l->disk.to)
                TRY(move_states_abandon(j, &l->move, l->disk.to, err));
        background_task_schedule(job_get_core(j), &settle_background_task, 0);
        return move_states_set(j, &l->move, &l->disk, SIDE_FROM, MOVE_PHASE_NONE, err);
}

/* The guest's start must not depend on the source's storage, so a lease that can't be ended stays with its node. */
static int finish_move(Job *j, LostMove *l, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        TRY(move_states_set(j, &l->move, &l->disk, SIDE_TO, MOVE_PHASE_NONE, err));
        target_untag_later(job_get_core(j), l->disk.to);
        if (end_lease(j, l, l->disk.from, &why) < 0)
                log_info("%s", why.text);
        return move_states_set(j, &l->move, &l->disk, SIDE_FROM, MOVE_PHASE_MOVED, err);
}

/*
 * Whether a move that had begun to switch may be undone now. It is undone only for a guest that needs the source,
 * because the lost node may have changed a definition of its own. After a node's removal, the configuration may have
 * been restored or may belong to another guest, so the administrator has to choose.
 */
static bool may_undo_switch(const Core *c, const LostMove *l)
{
        return volid_is_same(l->settling->volid, l->disk.from) && membership_find(c->members, l->node);
}

static int settle_source(Job *j, LostMove *l, const VolumeMoveState *source, struct storaged_error *err)
{
        MoveDisk *d = &l->disk;
        bool is_switch_open;

        TRY(lost_find_live(j, source, &d->live, err));
        if (!TRY(has_proof(j, l, d->from, err)) && (d->live != SIDE_TO || !TRY(has_proof(j, l, d->to, err))))
                return SETTLE_E_PENDING;
        is_switch_open = source->state == MOVE_PHASE_SWITCHING && d->live != SIDE_TO;
        if (is_switch_open && (d->live == SIDE_UNKNOWN || !may_undo_switch(job_get_core(j), l))) {
                if (d->live == SIDE_UNKNOWN || !membership_find(job_get_core(j)->members, l->node))
                        log_warning("the lost node '%s' was switching '%s' to its copy: unmark the one to keep",
                                    l->node, d->from);
                return 0;
        }
        TRY(d->live == SIDE_TO ? finish_move(j, l, err) : undo_move(j, l, err));
        log_warning("the move of '%s' by the lost node '%s' is settled: '%s' is live", d->from, l->node,
                    move_disk_get_volid(d, d->live));
        return 0;
}

/* The lost node's mirror may go on writing to the target, whose space must not be given to another volume meanwhile. */
static int drop_target(Job *j, LostMove *l, struct storaged_error *err)
{
        enum guest_owner owner = GUEST_NONE;
        int r;

        if (!TRY(has_proof(j, l, l->disk.to, err)))
                return SETTLE_E_PENDING;
        /* If the source is gone, the target is the only copy of the data. */
        r = move_do(j, VOLUME_STAT, l->disk.from, err);
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        TRY(find_owner(j, l->disk.to, &owner, err));
        if (owner != GUEST_NONE)
                return 0;
        r = end_lease(j, l, l->disk.to, err);
        if (r < 0 && r != -ENOENT)
                return r;
        return target_remove_if_ours(j, &l->move, &l->disk, err);
}

static bool is_unsettled_source(const VolumeMoveState *state)
{
        return state->state == MOVE_PHASE_MOVING || state->state == MOVE_PHASE_SWITCHING;
}

static bool has_step(const VolumeMoveState *state)
{
        return is_unsettled_source(state) || (state->state == MOVE_PHASE_INCOMPLETE && state->is_abandoned);
}

/*
 * Returns the id of the move's target, or NULL. All move states are searched, because the source's own state names the
 * target only from the switch on.
 */
static char *find_target(const RecordList *states, const VolumeMoveState *seen)
{
        VEC_EACH (record, states)
                if (str_eq(json_get_string(record->data, "id"), seen->id) &&
                    str_eq(json_get_string(record->data, "from"), seen->from) && json_get_string(record->data, "to"))
                        return (char *) json_get_string(record->data, "to");
        return NULL;
}

/* `seen` is the move state of a source or of an abandoned target. It is read again under the lock. */
static int settle_move(Job *j, const Settling *s, const RecordList *states, const VolumeMoveState *seen,
                       struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(volume_move_state_deinit) VolumeMoveState now = { 0 };
        LostMove l = { s, seen->node, { .id = seen->id }, { .from = seen->from, .to = find_target(states, seen) } };

        /* Wait without the lock, because taking it is a write to the cluster directory. */
        if (!TRY(has_proof(j, &l, seen->volume, err)) && (!seen->to || !TRY(has_proof(j, &l, seen->to, err))))
                return membership_find(job_get_core(j)->members, seen->node) ? SETTLE_E_PENDING : 0;
        TRY(job_lock(j, "lost-moves", false, LOCK_WAIT_USEC, &lock, err));
        TRY(move_states_read(j, seen->volume, &now, err));
        if (!str_eq(now.id, seen->id) || !has_step(&now) || !settle_is_lost(job_get_core(j), now.node))
                return 0;
        return is_unsettled_source(&now) ? settle_source(j, &l, &now, err) : drop_target(j, &l, err);
}

/* --- finding the moves */

static bool is_asked_for(Job *j, const Settling *s, const VolumeMoveState *state)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (!has_step(state) || !settle_is_lost(job_get_core(j), state->node))
                return false;
        if (!s->volid)
                return move_find_storage(j, state->volume, &ignored) != NULL;
        return is_unsettled_source(state) &&
               (volid_is_same(s->volid, state->from) || volid_is_same(s->volid, state->to));
}

static int settle_moves(Job *j, const Settling *s, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList states = { 0 };
        AUTO(freep) VolumeRecords *v = NULL;
        SettleResults results = { 0 };
        Settling marked = *s;

        if (s->volid) {
                TRY(job_read_move_state(j, s->volid, &v, err));
                if (!v->is_moving || !settle_is_lost(job_get_core(j), v->move_state.node))
                        return 0;
                marked.volid = v->move_state.volume; /* the move may have used an alias of the storage */
        }
        TRY(job_record_list(j, &volume_move_state_record_kind, &states, err));
        VEC_EACH (record, &states) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                AUTO(volume_move_state_deinit) VolumeMoveState state = { 0 };

                if (volume_move_state_from_json(record->data, &state) >= 0 && is_asked_for(j, &marked, &state))
                        settle_note(&results, settle_move(j, &marked, &states, &state, &why), &why);
        }
        return settle_sum_up(&results, err);
}

const Settler move_settlers[] = {
        { &volume_move_state_record_kind, settle_moves },
        { 0 },
};
