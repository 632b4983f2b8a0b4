/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether the source or the target of a move is the live copy, which the guest is to use. There is no default:
 * a copy is chosen only with evidence that the other copy has no newer data.
 */
#include "modules/move/outcome.h"

#include "modules/guest-domain/switch.h"
#include "wire/volname.h"

static enum move_side names_neither(const MoveDisk *d, struct storaged_error *err)
{
        (void) error_set(err, -ESTALE,
                         MSG(GUEST_CONFIG_NAMES_NEITHER_NOR,
                             "the guest's configuration names neither '%s' nor '%s': add the one to keep"),
                         d->from, d->to);
        return SIDE_UNKNOWN;
}

static enum move_side runs_on_outdated(const MoveDisk *d, const char *to, struct storaged_error *err)
{
        (void) error_set(err, -EBUSY,
                         MSG(GUEST_SWITCHED_BUT_RUNS_OUTDATED,
                             "guest %s was switched to '%s', but runs on the outdated '%s': shut it down"),
                         d->source.use.guest.id ?: "", to, d->from);
        return SIDE_UNKNOWN;
}

enum move_side outcome_of_copy(const Move *m, enum guest_names names, struct storaged_error *err)
{
        assert(m->method == METHOD_COPY);
        if (m->state != MOVE_SWITCHING)
                return SIDE_FROM;
        /*
         * During recovery, fail if the guest's configuration names neither copy. Assuming the source could lose data:
         * while storaged was down, the guest may have been switched to the target, and have written to it.
         */
        if (names == GUEST_NAMES_NEITHER && !m->spec && guest_has_config(&m->disks[0]->source.use.guest))
                return names_neither(m->disks[0], err);
        return names == GUEST_NAMES_TO ? SIDE_TO : SIDE_FROM;
}

bool outcome_is_guarded(const Move *m, const MoveDisk *d)
{
        const Guest *guest = &d->source.use.guest;

        if (m->method == METHOD_COPY)
                return true;
        return guest->owner == GUEST_PVE ? d->notes.is_guarded : guest->vmid > 0;
}

enum move_side outcome_without_journal(const LostMoveFacts *f)
{
        /*
         * A Proxmox VE configuration that names the source proves nothing by itself: qm switches the guest before it
         * writes the configuration, which then keeps the source as an unused disk.
         */
        const bool names_source = f->of_source != GUEST_NONE && f->of_source != GUEST_PVE;
        const bool names_target = f->of_target != GUEST_NONE;

        if (f->source == MOVE_PHASE_MOVING)
                return SIDE_FROM;
        if (f->source != MOVE_PHASE_SWITCHING)
                return SIDE_UNKNOWN;
        if (names_target)
                return names_source ? SIDE_UNKNOWN : SIDE_TO;
        return names_source || f->is_guarded ? SIDE_FROM : SIDE_UNKNOWN;
}

bool outcome_is_in_config(const Move *m, const MoveDisk *d)
{
        return m->state == MOVE_SWITCHING && guest_has_config(&d->source.use.guest);
}

enum guest_names outcome_in_notes(const Move *m, const MoveDisk *d)
{
        bool is_switched = d->notes.has_switched ? d->notes.is_switched : m->disks[0]->notes.is_committed;

        assert(!outcome_is_in_config(m, d));
        return m->state == MOVE_SWITCHING && is_switched ? GUEST_NAMES_TO : GUEST_NAMES_FROM;
}

/* Once the mirror job is gone, the target's block node exists only if the guest uses the target. */
enum move_side outcome_of_qemu(enum guest_names commit, bool has_target_node, bool has_source_device)
{
        return has_target_node || (commit == GUEST_NAMES_TO && !has_source_device) ? SIDE_TO : SIDE_FROM;
}

enum move_side outcome_without_qemu(const MoveDisk *d, enum guest_names commit, bool is_source_in_use,
                                    struct storaged_error *err)
{
        if (commit == GUEST_NAMES_NEITHER)
                return names_neither(d, err);
        if (commit == GUEST_NAMES_FROM)
                return SIDE_FROM;
        if (!is_source_in_use)
                return SIDE_TO;
        (void) error_set(err, -EBUSY,
                         MSG(GUEST_STARTED_AFTER_SWITCH,
                             "a guest was started on '%s' after the switch to '%s': both may have new data"),
                         d->from, d->to);
        return SIDE_UNKNOWN;
}

enum move_side outcome_of_libvirt(const MoveDisk *d, const DiskRef *from, const DiskRef *to, struct storaged_error *err)
{
        if (!d->notes.is_switched && !to)
                return SIDE_FROM;
        return from && from->is_attached ? runs_on_outdated(d, d->to, err) : SIDE_TO;
}

enum move_side outcome_of_settling(const char *id, const VolumeMoveState *source, const VolumeMoveState *target)
{
        if (str_eq(source->id, id))
                return source->state == MOVE_PHASE_MOVED ? SIDE_TO : SIDE_UNKNOWN;
        return !str_eq(target->id, id) || target->is_abandoned ? SIDE_FROM : SIDE_UNKNOWN;
}

bool outcome_was_there_before(const MoveDisk *d, const char *volid)
{
        for (size_t i = 0; i < d->notes.before.n; i++)
                if (volid_is_same(d->notes.before.items[i], volid))
                        return true;
        return false;
}

/* Returns the volume that the guest uses, or was last known to use, in the disk's slot. */
static const char *get_current_volume(const MoveDisk *d, const char *live, const char *configured)
{
        if (live)
                return live;
        if (d->notes.live)
                return d->notes.live;
        return configured ?: d->from;
}

QmOutcome outcome_of_qm(const MoveDisk *d, const char *live, const char *configured, struct storaged_error *err)
{
        const GuestUse *use = &d->source.use;
        QmOutcome o = { .volid = get_current_volume(d, live, configured) };

        if (!volid_is_same(o.volid, d->from)) {
                o.is_foreign =
                        (str_skip(o.volid, d->plan.storage) ?: "")[0] != ':' || outcome_was_there_before(d, o.volid);
                /*
                 * If the guest has used the target, keep the target, even if somebody else has since put another volume
                 * into the disk's slot.
                 */
                o.side = !o.is_foreign || d->notes.live ? SIDE_TO : SIDE_FROM;
        } else if (d->notes.live) {
                o.side = runs_on_outdated(d, d->notes.live, err);
        } else if (configured && !volid_is_same(configured, d->from)) {
                (void) error_set(err, -EBUSY,
                                 MSG(GUEST_RUNS_BUT_CONFIG,
                                     "guest %s runs on '%s', but its configuration has '%s' as %s: correct it"),
                                 use->guest.id ?: "", d->from, configured, use->disk.slot ?: "");
        } else {
                o.side = SIDE_FROM;
        }
        return o;
}

enum lease_outcome outcome_of_lease(const Move *m, const MoveDisk *d)
{
        if (d->was_active)
                return LEASE_STAYS;
        if (m->method == METHOD_COPY)
                return LEASE_ENDS;
        return d->source.use.guest.owner == GUEST_PVE ? LEASE_IF_MANAGED : LEASE_STAYS;
}

int outcome_check_move_state(const Move *m, const MoveDisk *d, enum move_side side, enum volume_move_phase state,
                             const VolumeMoveState *found, struct storaged_error *err)
{
        /*
         * Allow replacing this move's own move state, and any move state of the target. The target is a new volume, so
         * a move state under its name is stale.
         */
        if (side == SIDE_TO || str_eq(found->id, m->id))
                return 0;
        if (found->state != MOVE_PHASE_NONE)
                return error_set(
                        err, -EBUSY,
                        MSG(VOLUME_PART_ANOTHER_MOVE_NODE, "volume '%s' is part of another move, on node '%s'"),
                        d->from, found->node);
        if (state == MOVE_PHASE_SWITCHING)
                return error_set(err, -ESTALE,
                                 MSG(VOLUME_UNMARKED_DURING_MOVE,
                                     "volume '%s' was unmarked during its move, and may have changed"),
                                 d->from);
        return 0;
}
