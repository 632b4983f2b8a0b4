/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finishes or undoes the moves of a node that was removed from the cluster. That node's journals are gone, so the
 * volumes' move states and the guest's configuration decide which copy is kept. The source's move state is changed
 * last, so that an interrupted recovery can be repeated.
 */
#include "base/try.h"
#include "core/record-kinds.h"
#include "modules/move/parts.h"

#include "base/log.h"
#include "cluster/membership.h"
#include "core/nodes/nodes.h"
#include "core/nodes/removed.h"
#include "core/volume/lock.h"
#include "core/volume/state.h"
#include "modules/guest/in-use.h"
#include "modules/move/outcome.h"
#include "wire/json-literal.h"

/*
 * Finds the guest whose <vmid>.conf names the volume, and sets *ret to what manages that guest, such as Proxmox VE.
 * *ret is GUEST_NONE if there is no such guest.
 */
static int find_owner(Job *j, const char *volid, enum guest_owner *ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory configs = { 0 };
        const Guest *g;

        TRY(job_inventory_of_configs(j, volid, &configs, err));
        g = inventory_find_configured(&configs, volid, NULL);
        *ret = g ? g->owner : GUEST_NONE;
        return 0;
}

int lost_find_live(Job *j, const VolumeMoveState *source, enum move_side *ret, struct storaged_error *err)
{
        enum guest_owner of_source = GUEST_NONE, of_target = GUEST_NONE;

        if (source->state == MOVE_PHASE_SWITCHING && source->to) {
                TRY(find_owner(j, source->from, &of_source, err));
                TRY(find_owner(j, source->to, &of_target, err));
        }
        *ret = outcome_without_journal(source->state, of_source, of_target);
        return 0;
}

/*
 * Returns the id of the move's target, or NULL. All move states are searched, because the source's own state names the
 * target only from the switch on.
 */
static const char *find_target(const RecordList *states, const VolumeMoveState *source)
{
        VEC_EACH (record, states)
                if (str_eq(json_get_string(record->data, "id"), source->id) &&
                    str_eq(json_get_string(record->data, "from"), source->from) && json_get_string(record->data, "to"))
                        return json_get_string(record->data, "to");
        return NULL;
}

static int end_lease(Job *j, const char *volid, const char *node, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;

        TRY(job_read_records(j, volid, &v, err));
        if (volume_is_free(v))
                return 0;
        if (volume_is_held_by(v, node))
                TRY(move_call(j, VOLUME_ACTIVATE, volid,
                              JSON_OBJECT(J_STRING("dead_nodes", node), J_BOOLEAN("force", true)), NULL, err));
        return move_do(j, VOLUME_DEACTIVATE, volid, err);
}

static int release_unused_target(Job *j, const MoveDisk *d, const char *node, struct storaged_error *err)
{
        TRY(job_check_in_use(j, d->to, NULL, IN_USE_DISCARD, err));
        return end_lease(j, d->to, node, err);
}

static int remove_target(Job *j, const Move *m, const MoveDisk *d, const char *node, struct storaged_error *err)
{
        int r;

        /*
         * Check that the source still exists before the target is removed. If it does not, the target is the only copy
         * of the data.
         */
        TRY(move_do(j, VOLUME_STAT, d->from, err));
        r = release_unused_target(j, d, node, err);
        if (r < 0 && r != -ENOENT)
                return r;
        return target_remove_if_ours(j, m, d, err);
}

static int undo_move(Job *j, Move *m, MoveDisk *d, const char *node, struct storaged_error *err)
{
        if (d->to && TRY(move_states_is_ours(j, m, d->to, err)))
                TRY(remove_target(j, m, d, node, err));
        return move_states_set(j, m, d, SIDE_FROM, MOVE_PHASE_NONE, err);
}

static int finish_move(Job *j, Move *m, MoveDisk *d, const char *node, struct storaged_error *err)
{
        TRY(move_states_set(j, m, d, SIDE_TO, MOVE_PHASE_NONE, err));
        TRY(end_lease(j, d->from, node, err));
        return move_states_set(j, m, d, SIDE_FROM, MOVE_PHASE_MOVED, err);
}

/*
 * Finishes or undoes one move of a removed node. Every node tries this, so the move state is read again under a lock.
 */
static int recover_move(Job *j, const VolumeMoveState *source, const char *target, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(volume_move_state_deinit) VolumeMoveState now = { 0 };
        Move m = { .id = source->id };
        MoveDisk d = { .from = source->from, .to = (char *) target };

        TRY(job_lock(j, "lost-moves", false, LOCK_WAIT_USEC, &lock, err));
        TRY(move_states_read(j, d.from, &now, err));
        if (!str_eq(now.id, m.id) || now.state != source->state)
                return 0;
        TRY(lost_find_live(j, &now, &d.live, err));
        /*
         * If the switch to the target had begun, never go back to the source automatically, but leave the choice to the
         * administrator. A <vmid>.conf that names the source proves nothing: it may have been restored since, or may
         * not belong to the guest that ran.
         */
        if (now.state == MOVE_PHASE_SWITCHING && d.live != SIDE_TO) {
                log_warning("the removed node '%s' was switching '%s' to its copy: unmark the one to keep",
                            source->node, d.from);
                return 0;
        }
        if (d.live == SIDE_TO)
                TRY(finish_move(j, &m, &d, source->node, err));
        else
                TRY(undo_move(j, &m, &d, source->node, err));
        log_info("the move of '%s' by the removed node '%s' is settled: '%s' is live", d.from, source->node,
                 move_disk_get_volid(&d, d.live));
        return 0;
}

static int load_removed(Core *c, void *ret, struct storaged_error *err)
{
        return removed_load(&c->paths, ret, err);
}

/* Returns true if `state` belongs to the source of an unfinished move whose node was removed from the cluster. */
static bool is_lost_source(const Core *c, const RemovedNodes *removed, const VolumeMoveState *state)
{
        if (state->state != MOVE_PHASE_MOVING && state->state != MOVE_PHASE_SWITCHING)
                return false;
        return removed_find(removed, state->node) && !membership_find(c->members, state->node);
}

static int recover_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(removed_deinit) RemovedNodes removed = { 0 };
        AUTO(record_list_deinit) RecordList states = { 0 };
        const Core *c = job_get_core(j);
        int r = 0;

        (void) data;
        TRY(job_in_io_thread(j, load_removed, &removed, err));
        if (removed.n == 0)
                return 0;
        TRY(job_record_list(j, &volume_move_state_record_kind, &states, err));
        VEC_EACH (record, &states) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                AUTO(volume_move_state_deinit) VolumeMoveState m = { 0 };

                if (volume_move_state_from_json(record->data, &m) < 0 || !is_lost_source(c, &removed, &m))
                        continue;
                if (node_check_gone(c, m.node, &why) < 0 || recover_move(j, &m, find_target(&states, &m), &why) < 0)
                        r = error_set(err, why.code, "%s", why.text);
        }
        return r;
}

const BackgroundTask move_lost_background_task = {
        .name = "settle",
        .id = "lost moves",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS,
        .files = WATCHED_FILES("priv/storaged/removed-nodes"),
        .run = recover_all,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't settle the moves of removed nodes",
};
