/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ends the moves of a node that was removed from the cluster. Its journal is gone, so the marks and the guest's
 * configuration decide. The source's mark changes last, so each step can be repeated.
 */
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

/* The owner of a guest whose <vmid>.conf has the volume; or GUEST_NONE. */
static int find_owner(Job *j, const char *volid, enum guest_owner *ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory configs = { 0 };
        int r = job_inventory_of_configs(j, volid, &configs, err);
        const Guest *g = inventory_find_configured(&configs, volid, NULL);

        *ret = g ? g->owner : GUEST_NONE;
        return r;
}

int lost_find_live(Job *j, const VolumeMoveState *source, enum move_side *ret, struct storaged_error *err)
{
        enum guest_owner of_source = GUEST_NONE, of_target = GUEST_NONE;
        int r = 0;

        if (source->state == MOVE_PHASE_SWITCHING && source->to)
                r = find_owner(j, source->from, &of_source, err) ?: find_owner(j, source->to, &of_target, err);
        if (r >= 0)
                *ret = outcome_without_journal(source->state, of_source, of_target);
        return r;
}

/* A source's mark names the target only from the switch on. */
static const char *find_target(const RecordList *marks, const VolumeMoveState *source)
{
        VEC_EACH (record, marks)
                if (str_eq(json_get_string(record->data, "id"), source->id) &&
                    str_eq(json_get_string(record->data, "from"), source->from) && json_get_string(record->data, "to"))
                        return json_get_string(record->data, "to");
        return NULL;
}

static int end_lease(Job *j, const char *volid, const char *node, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;
        int r = job_read_records(j, volid, &v, err);

        if (r < 0 || volume_is_free(v))
                return r;
        if (volume_is_held_by(v, node))
                r = move_call(j, VOLUME_ACTIVATE, volid,
                              move_with(TEXTS("dead_nodes", node), "force", json_object_new_boolean(true)), NULL, err);
        return r < 0 ? r : move_do(j, VOLUME_DEACTIVATE, volid, err);
}

static int undo(Job *j, Move *m, MoveDisk *d, const char *node, struct storaged_error *err)
{
        int r = d->to ? move_states_is_ours(j, m, d->to, err) : 0;

        if (r > 0) {
                r = move_do(j, VOLUME_STAT, d->from, err); /* without it, the copy is all that is left */
                if (r < 0)
                        return r;
                r = job_check_in_use(j, d->to, NULL, IN_USE_DISCARD, err);
                if (r >= 0)
                        r = end_lease(j, d->to, node, err);
                if (r >= 0 || r == -ENOENT)
                        r = target_remove_marked(j, m, d, err);
        }
        return r < 0 ? r : move_states_set(j, m, d, SIDE_FROM, MOVE_PHASE_NONE, err);
}

static int finish(Job *j, Move *m, MoveDisk *d, const char *node, struct storaged_error *err)
{
        int r = move_states_set(j, m, d, SIDE_TO, MOVE_PHASE_NONE, err);

        if (r >= 0)
                r = end_lease(j, d->from, node, err);
        return r < 0 ? r : move_states_set(j, m, d, SIDE_FROM, MOVE_PHASE_MOVED, err);
}

/* Every node tries this, so the mark is checked again under a lock. */
static int settle(Job *j, const VolumeMoveState *source, const char *target, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(volume_move_state_deinit) VolumeMoveState now = { 0 };
        Move m = { .id = source->id };
        MoveDisk d = { .from = source->from, .to = (char *) target };
        int r = job_lock(j, "lost-moves", false, LOCK_WAIT_USEC, &lock, err) ?: move_states_read(j, d.from, &now, err);

        if (r < 0 || !str_eq(now.id, m.id) || now.state != source->state)
                return r;
        r = lost_find_live(j, &now, &d.live, err);
        if (r < 0)
                return r;
        /* A <vmid>.conf that names the source may have been restored since, or not be that of the guest that ran. */
        if (now.state == MOVE_PHASE_SWITCHING && d.live != SIDE_TO) {
                log_warning("the removed node '%s' was switching '%s' to its copy: unmark the one to keep",
                            source->node, d.from);
                return 0;
        }
        r = (d.live == SIDE_TO ? finish : undo)(j, &m, &d, source->node, err);
        if (r >= 0)
                log_info("the move of '%s' by the removed node '%s' is settled: '%s' is live", d.from, source->node,
                         move_disk_get_volid(&d, d.live));
        return r;
}

static int load_removed(Core *c, void *ret, struct storaged_error *err)
{
        return removed_load(&c->paths, ret, err);
}

static int settle_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(removed_deinit) RemovedNodes removed = { 0 };
        AUTO(record_list_deinit) RecordList marks = { 0 };
        const Core *c = job_get_core(j);
        int r = job_in_io_thread(j, load_removed, &removed, err);

        (void) data;
        if (r >= 0 && removed.n > 0)
                r = job_record_list(j, &volume_move_state_record_kind, &marks, err);
        if (r < 0)
                return r;
        VEC_EACH (record, &marks) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                AUTO(volume_move_state_deinit) VolumeMoveState m = { 0 };

                if (volume_move_state_from_json(record->data, &m) < 0 ||
                    (m.state != MOVE_PHASE_MOVING && m.state != MOVE_PHASE_SWITCHING) ||
                    !removed_find(&removed, m.node) || membership_find(c->members, m.node))
                        continue;
                if (node_check_gone(c, m.node, &why) < 0 || settle(j, &m, find_target(&marks, &m), &why) < 0)
                        r = error_set(err, why.code, "%s", why.text);
        }
        return r;
}

const BackgroundTask move_lost_background_task = {
        .name = "settle",
        .id = "lost moves",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS,
        .files = WATCHED_FILES("priv/storaged/removed-nodes"),
        .run = settle_all,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't settle the moves of removed nodes",
};
