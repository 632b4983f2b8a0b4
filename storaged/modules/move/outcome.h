/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Decides at the end of a move which copy is live, and what becomes of the leases and move states. The decisions use
 * the journal and the guest's state, and do no I/O. If the live side can't be determined, a function returns
 * SIDE_UNKNOWN and sets `err`. Both volumes are then kept.
 */
#include "modules/guest-domain/switch.h"
#include "modules/move/journal.h"

/*
 * Returns which copy, source or target, has the current data of a volume that no running guest had attached. `names`
 * says which of the two the guest's configuration names. It matters only in the state MOVE_SWITCHING.
 */
enum move_side outcome_of_copy(const Move *m, enum guest_names names, struct storaged_error *err);

/* Whether the guest can't write to the disk's target before its <vmid>.conf, if it has one, names the target. */
bool outcome_is_guarded(const Move *m, const MoveDisk *d);

/* What other nodes know about a move whose node is lost. */
typedef struct LostMoveFacts {
        enum volume_move_phase source; /* the source's move state */
        bool is_guarded;               /* from that state; see outcome_is_guarded() */
        /* What manages the guest that is recorded with the source, and with the target. */
        enum guest_owner of_source, of_target;
} LostMoveFacts;

/* Returns which copy, source or target, has the current data after the move's node was lost. */
enum move_side outcome_without_journal(const LostMoveFacts *f);

/*
 * For a node that returns with the journal of the move `id`: returns the copy that the other nodes have chosen
 * meanwhile, by the move states that they have left. SIDE_UNKNOWN means that they have not settled the move.
 */
enum move_side outcome_of_settling(const char *id, const VolumeMoveState *source, const VolumeMoveState *target);

/* --- deciding which copy is live for a plain QEMU guest */

/* Returns true if the guest's configuration, and not the journal, says whether the switch is committed. */
bool outcome_is_in_config(const Move *m, const MoveDisk *d);
/*
 * Returns whether the move's journal records the source or the target as the guest's disk. Use this function only if
 * outcome_is_in_config() is false.
 */
enum guest_names outcome_in_notes(const Move *m, const MoveDisk *d);
/*
 * Returns which copy, source or target, has the current data once QEMU has no block job for the disk. If the disk was
 * unplugged, the result follows `commit`, the copy that is recorded in the guest's configuration or the journal.
 */
enum move_side outcome_of_qemu(enum guest_names commit, bool has_target_node, bool has_source_device);
/*
 * Returns which copy, source or target, has the current data after QEMU has ended. `is_source_in_use` means that a
 * guest was started on the source since.
 */
enum move_side outcome_without_qemu(const MoveDisk *d, enum guest_names commit, bool is_source_in_use,
                                    struct storaged_error *err);

/* --- deciding which copy is live for a libvirt guest */

/*
 * Returns which copy, source or target, has the current data once libvirt has no block job for the disk. `from` and
 * `to` are the domain's drives on the source and the target, or NULL.
 */
enum move_side outcome_of_libvirt(const MoveDisk *d, const DiskRef *from, const DiskRef *to,
                                  struct storaged_error *err);

/* --- deciding which copy is live for a Proxmox VE guest */

typedef struct QmOutcome {
        enum move_side side;
        const char *volid; /* the volume that is now in the disk's slot; borrowed */
        bool is_foreign;   /* somebody else has put the volume into the slot */
} QmOutcome;

/* Returns true if the target storage had the volume when qm was started. */
bool outcome_was_there_before(const MoveDisk *d, const char *volid);
/*
 * Returns the outcome after qm has ended. The guest runs on `live` and is configured with `configured`; each may be
 * NULL.
 */
QmOutcome outcome_of_qm(const MoveDisk *d, const char *live, const char *configured, struct storaged_error *err);

/* --- deciding how leases and move states change after a move */

enum lease_outcome {
        LEASE_STAYS,
        LEASE_ENDS,       /* the volume is deactivated */
        LEASE_IF_MANAGED, /* the volume stays active, but keeps its lease only if Proxmox VE will end the lease */
};

/*
 * Decides what becomes of the lease of the copy that remains in use. The move has taken that lease by activating the
 * volume.
 */
enum lease_outcome outcome_of_lease(const Move *m, const MoveDisk *d);
/* Checks that the move may give one side of the disk the move state `state`, in place of the state `found`. */
int outcome_check_move_state(const Move *m, const MoveDisk *d, enum move_side side, enum volume_move_phase state,
                             const VolumeMoveState *found, struct storaged_error *err);
