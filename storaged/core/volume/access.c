/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether a node may access a volume. For each kind of access (intent), a table lists the conditions as a bit
 * mask. The conditions are checked in the order of their bits.
 */
#include "base/try.h"
#include "core/volume/access.h"

#include <assert.h>
#include <errno.h>

enum {
        NO_REWRITE = 1 << 0, /* no task is changing the volume */
        NO_READER = 1 << 1,
        NOT_FENCED = 1 << 2,
        NO_CONFLICT = 1 << 3,
        NOT_SPLIT = 1 << 4,
        NOT_ELSEWHERE = 1 << 5, /* the volume's lease is free, or this node is one of its holders */
        ALONE = 1 << 6,         /* the volume is not being migrated */
        NOT_MOVING = 1 << 7,
        NOT_OUTDATED = 1 << 8,
        FILLED = 1 << 9, /* the volume is not the target of a move, which may still have the data of removed volumes */

        ACTIVATES = NO_REWRITE | NOT_FENCED | NO_CONFLICT,
        OURS = NO_CONFLICT | NOT_SPLIT | NOT_ELSEWHERE,
        CHANGES = NO_REWRITE | NO_READER | NOT_FENCED | OURS | ALONE | NOT_MOVING,
};

static const unsigned rules[VOLUME_INTENT_MAX] = {
        [TO_RUN] = ACTIVATES | NOT_SPLIT | NOT_MOVING | NOT_OUTDATED,
        [TO_TAKE_OVER] = ACTIVATES | NOT_MOVING | NOT_OUTDATED,
        [TO_VIEW] = ACTIVATES | OURS | FILLED,
        [TO_VIEW_SNAPSHOT] = NO_REWRITE | NOT_FENCED,
        [TO_RELEASE] = NO_REWRITE,
        [TO_COPY] = NO_REWRITE | FILLED,
        [TO_CHANGE] = CHANGES,
        [TO_CHANGE_LIVE] = CHANGES,
        [TO_MIGRATE] = NO_REWRITE | NOT_MOVING | NOT_OUTDATED,
        [TO_SHARE] = NO_REWRITE | NOT_FENCED | OURS | ALONE,
        [TO_MANAGE] = NO_REWRITE,
        /*
         * A guest whose node holds the lease may always resume. That holds even on a fenced node, where the storage
         * itself decides whether writes succeed.
         */
        [TO_RESUME] = NOT_ELSEWHERE,
        [TO_GROW] = NOT_ELSEWHERE,
};

/* --- checking an access against the operation locks of running tasks */

/*
 * Returns the kinds of operation lock that this access invalidates. Starting a guest and changing its snapshots take
 * priority over a running copy, because the copy can be repeated.
 */
unsigned volume_access_get_voided(const VolumeAccess *a)
{
        if (a->intent == TO_TAKE_OVER)
                return 1u << OP_LOCK_READ | 1u << OP_LOCK_REWRITE | 1u << OP_LOCK_CLONE;
        if (a->has_op_lock && (rules[a->intent] & NO_READER))
                return 1u << OP_LOCK_READ | (a->keeps_snapshots ? 0 : 1u << OP_LOCK_READ_CONSTANT);
        return a->intent == TO_RUN && !a->is_move ? 1u << OP_LOCK_READ : 0;
}

/* Only another node's takeover goes before a clone, because the cloning node's storaged may be down. */
static bool waits_for_clone(const VolumeAccess *a, const char *cloner)
{
        if (a->intent == TO_TAKE_OVER)
                return str_eq(cloner, a->node);
        return a->intent == TO_RUN || a->intent == TO_MIGRATE || (rules[a->intent] & NO_READER);
}

int volume_access_check_op_locks(const OpLocks *holds, const char *volid, const VolumeAccess *a,
                                 struct storaged_error *err)
{
        const char *rewriter = holds->of[OP_LOCK_REWRITE].node, *cloner = holds->of[OP_LOCK_CLONE].node;
        enum op_lock_kind reader =
                holds->of[OP_LOCK_READ].node[0] || a->keeps_snapshots ? OP_LOCK_READ : OP_LOCK_READ_CONSTANT;
        bool minds_other_nodes = a->intent != TO_TAKE_OVER && a->intent != TO_RELEASE;

        if (!(rules[a->intent] & NO_REWRITE))
                return 0;
        if (holds->of[OP_LOCK_SNAPSHOTS].node[0] && !a->has_op_lock)
                return error_set(
                        err, -EBUSY,
                        MSG(VOLUME_SNAPSHOTS_CHANGED,
                            "volume '%s': its snapshots are being changed: wait for that, see `pvesm work list`"),
                        volid);
        if (str_eq(rewriter, a->node) && !str_eq(holds->of[OP_LOCK_REWRITE].operation, "import"))
                return error_set(err, -EBUSY,
                                 MSG(TASK_DELETING_ONE_SNAPSHOTS,
                                     "volume '%s': a task is deleting one of its snapshots, or "
                                     "reclaiming its space: wait for it to finish"),
                                 volid);
        if (*rewriter && (minds_other_nodes || str_eq(rewriter, a->node)))
                return error_set(err, -EBUSY,
                                 MSG(VOLUME_CHANGED_TASK,
                                     "volume '%s' is being changed by a task (%s) on node '%s': wait for it to finish"),
                                 volid, holds->of[OP_LOCK_REWRITE].operation, rewriter);
        if (*cloner && waits_for_clone(a, cloner))
                return error_set(err, -EBUSY,
                                 MSG(VOLUME_BEING_CLONED, "the guest of volume '%s' is being cloned on node '%s': wait "
                                                          "for that task to finish, or stop it"),
                                 volid, cloner);
        if (holds->of[reader].node[0] && (rules[a->intent] & NO_READER) && !a->has_op_lock)
                return error_set(
                        err, -EBUSY,
                        MSG(VOLUME_READ_TASK,
                            "volume '%s' is being read by a task (%s) on node '%s': wait for it to finish, or stop it"),
                        volid, holds->of[reader].operation, holds->of[reader].node);
        return 0;
}

/* --- checking an access against the volume's lease and move state */

static int check_lease(const VolumeRecords *v, const VolumeAccess *a, struct storaged_error *err)
{
        const unsigned rule = rules[a->intent];
        const Lease *l = &v->lease;
        const bool is_held_elsewhere = lease_is_held(l) && !lease_holds(l, a->node);

        if ((rule & NOT_FENCED) && (rule & ALONE) && v->is_fenced)
                return error_set(
                        err, -EBUSY,
                        MSG(CANNOT_CHANGE_VOLUME, "can't change volume '%s': node '%s' is fenced; use another node"),
                        v->volid, a->node);
        if ((rule & NOT_FENCED) && v->is_fenced)
                return error_set(err, -EBUSY,
                                 MSG(CANNOT_ACTIVATE_VOLUME_FENCED,
                                     "can't activate volume '%s': node '%s' is fenced; reboot "
                                     "it, then run `pvesm unfence %s` on another node"),
                                 v->volid, a->node, a->node);
        if ((rule & NO_CONFLICT) && v->conflict.code < 0)
                return error_set(err, v->conflict.code, "%s", v->conflict.text);
        if ((rule & NOT_SPLIT) && l->is_split)
                return lease_refuse(l, err);
        if ((rule & NOT_ELSEWHERE) && is_held_elsewhere)
                return lease_refuse(l, err);
        if ((rule & ALONE) && ticket_is_for(&v->ticket, l))
                return error_set_param(
                        err, -EBUSY, "volume",
                        MSG(VOLUME_MIGRATED_NODE, "volume '%s' is being migrated from node '%s' to '%s'"), v->volid,
                        v->ticket.source, v->ticket.target);
        return (rule & ALONE) && lease_is_shared(l) ? lease_refuse(l, err) : 0;
}

/*
 * Tells whether the node that moves the volume has lost its lease, or is about to. That move can then no longer switch
 * over to its copy.
 */
static bool has_mover_lost_lease(const VolumeRecords *v, const VolumeAccess *a)
{
        return lease_is_held(&v->lease) && !str_eq(a->node, v->move_state.node) &&
               (a->intent == TO_TAKE_OVER || !lease_holds(&v->lease, v->move_state.node));
}

/*
 * Whether the node that may be merging keeps the volume, and has neither died nor rebooted. A migration would take the
 * volume away, and its target would open the top image.
 */
static bool is_merger_at_work(const VolumeRecords *v, const VolumeAccess *a)
{
        if (a->intent == TO_MIGRATE || !lease_holds(&v->lease, v->move_state.node))
                return false;
        return str_eq(a->node, v->move_state.node) ? v->move_state.is_of_this_boot : a->intent != TO_TAKE_OVER;
}

static int check_merge(const VolumeRecords *v, const VolumeAccess *a, struct storaged_error *err)
{
        const bool uses_top_image = (rules[a->intent] & NOT_OUTDATED) || a->intent == TO_COPY ||
                                    (a->intent == TO_CHANGE && !a->discards_data);

        if (!uses_top_image)
                return 0;
        if (v->move_state.state == MOVE_PHASE_MERGED)
                return error_set(err, -EBUSY,
                                 MSG(VOLUME_MERGE_NOT_FINISHED,
                                     "volume '%s' was merged into its snapshot '%s', and node '%s' has not finished "
                                     "that: wait, or stop its guest and run `pvesm snapshot finish-merge`"),
                                 v->move_state.volume, v->move_state.snapshot, v->move_state.node);
        if (is_merger_at_work(v, a))
                return 0;
        return error_set(
                err, -EBUSY,
                MSG(MERGE_OUTCOME_UNKNOWN,
                    "volume '%s' was being merged into its snapshot '%s' when its guest ended on node '%s': if the "
                    "task's log "
                    "shows a completed block job, run `pvesm snapshot finish-merge`, and otherwise `pvesm unmark`"),
                v->move_state.volume, v->move_state.snapshot, v->move_state.node);
}

int volume_access_check_source(const VolumeRecords *v, struct storaged_error *err)
{
        if (v->move_state.state != MOVE_PHASE_MOVED)
                return 0;
        return error_set(err, -EBUSY,
                         MSG(VOLUME_MOVED_OUTDATED, "volume '%s' was moved to '%s' and is outdated: use that "
                                                    "one, or run `pvesm unmark` to use the old data"),
                         v->move_state.volume, v->move_state.to);
}

static int check_move_state(const VolumeRecords *v, const VolumeAccess *a, struct storaged_error *err)
{
        enum volume_move_phase state = a->is_move ? MOVE_PHASE_NONE : v->move_state.state;
        bool is_outdated = state == MOVE_PHASE_MOVED || state == MOVE_PHASE_ROLLING_BACK;
        unsigned condition = is_outdated ? NOT_OUTDATED : NOT_MOVING;

        if (volume_move_phase_is_of_merge(state))
                return check_merge(v, a, err);
        if (state == MOVE_PHASE_INCOMPLETE)
                condition |= FILLED;
        if (state == MOVE_PHASE_MOVED && (a->builds_on_data || (rules[a->intent] & NOT_OUTDATED)))
                return volume_access_check_source(v, err);
        if (state == MOVE_PHASE_NONE || !(rules[a->intent] & condition))
                return 0;
        if (state == MOVE_PHASE_ROLLING_BACK)
                return error_set(err, -EBUSY,
                                 MSG(PART_GUEST_ROLLBACK_NODE,
                                     "volume '%s' is part of a guest's rollback that node '%s' has not finished: wait, "
                                     "repeat the rollback, or run `pvesm unmark` to use it as it is"),
                                 v->move_state.volume, v->move_state.node);
        if (state == MOVE_PHASE_MOVING && has_mover_lost_lease(v, a))
                return 0;
        return error_set(
                err, -EBUSY,
                MSG(VOLUME_PART_UNFINISHED_MOVE_NODE,
                    "volume '%s' is part of an unfinished move on node '%s' (%s): wait for it, or stop its task"),
                v->move_state.volume, v->move_state.node, volume_move_phase_to_string(state));
}

/* --- additional decisions for particular kinds of access, such as starting a guest */

static int next_to_run(const VolumeRecords *v, const VolumeAccess *a, struct storaged_error *err)
{
        const Lease *l = &v->lease;
        bool is_holder = lease_holds(l, a->node);

        if (v->is_shared_disk)
                return ACCESS_GRANT;
        if (!lease_is_held(l) && a->mode == MODE_SHARED)
                return error_set_param(err, -EINVAL, "mode",
                                       MSG(CAN_ONLY_SHARED_UNDER_MIGRATION,
                                           "volume '%s' can only be shared under a migration ticket: "
                                           "run `pvesm migrate prepare` on the node that holds it"),
                                       v->volid);
        if (!lease_is_held(l))
                return ACCESS_TAKE;
        if (a->intent == TO_TAKE_OVER && (!is_holder || lease_is_shared(l)))
                return ACCESS_TAKE_OVER;
        /*
         * Refuse a new guest if the migration ticket requires this node to leave the lease, because the migration's
         * recovery is about to deactivate the volume.
         */
        if (is_holder && a->is_new_guest && ticket_next(&v->ticket, l, a->node, NULL, 0) == TICKET_LEAVE)
                return lease_refuse(l, err);
        if (is_holder)
                return ACCESS_GRANT;
        TRY(ticket_admit(&v->ticket, l, a->node, a->now_s, err));
        if (a->mode == MODE_EXCLUSIVE)
                return error_set_param(err, -EBUSY, "mode",
                                       MSG(VOLUME_MIGRATED_NODE_SHARED,
                                           "volume '%s' is being migrated from node '%s': it can only be "
                                           "shared until the migration is committed"),
                                       v->volid, v->ticket.source);
        return lease_is_shared(l) ? lease_refuse(l, err) : ACCESS_JOIN;
}

int volume_access_next(const VolumeRecords *v, const VolumeAccess *a, struct storaged_error *err)
{
        const bool is_holder = lease_holds(&v->lease, a->node);

        assert(a->intent < VOLUME_INTENT_MAX);
        if (a->intent == TO_RESUME && v->is_shared_disk)
                return ACCESS_GRANT;
        if (a->intent == TO_RESUME && lease_is_held(&v->lease) && !is_holder)
                return error_set(err, -EBUSY,
                                 MSG(NODE_HOLDS_VOLUME_NOW, "node %s holds volume '%s' now: stop this guest"),
                                 v->lease.node, v->volid);
        TRY(volume_access_check_op_locks(&v->holds, v->volid, a, err));
        TRY(check_lease(v, a, err));
        TRY(check_move_state(v, a, err));
        if (a->intent == TO_RUN || a->intent == TO_TAKE_OVER)
                return next_to_run(v, a, err);
        if (a->intent == TO_CHANGE_LIVE && !is_holder)
                return error_set_param(
                        err, -EBUSY, "volume",
                        MSG(VOLUME_NOT_ACTIVE_NODE, "volume '%s' is not active on node '%s': activate it first"),
                        v->volid, a->node);
        if (a->intent == TO_RELEASE && is_holder && ticket_is_for(&v->ticket, &v->lease))
                return error_set_param(
                        err, -EBUSY, "volume",
                        MSG(VOLUME_MIGRATED_NODE_COMMIT, "volume '%s' is being migrated from node '%s' to '%s' (%s): "
                                                         "commit or abort the migration first"),
                        v->volid, v->ticket.source, v->ticket.target, ticket_state_to_string(v->ticket.state));
        if (a->needs_lease && !is_holder && !v->is_local)
                return error_set(err, -ENOLCK,
                                 MSG(NODE_NO_LEASE_VOLUME,
                                     "this node has no lease of volume '%s': activate it if no other node has used it"),
                                 v->volid);
        return ACCESS_GRANT;
}

enum copy_method volume_access_pick_copy_method(const CopySource *source)
{
        if (!source->has_writer && !source->is_active && !source->is_in_doubt)
                return COPY_DIRECTLY;
        if (source->takes_snapshots)
                return COPY_FROM_SNAPSHOT;
        if (source->has_writer)
                return COPY_REFUSED;
        if (source->shows_writes)
                return COPY_WATCHING_CTIME;
        /* A guest that starts on this node invalidates the copy's operation lock. */
        return source->is_in_doubt ? COPY_REFUSED : COPY_DIRECTLY;
}
