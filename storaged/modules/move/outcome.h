/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The decisions at the end of a move: from its journal and from what the guest shows, which copy is live, and what
 * becomes of leases and marks. Pure. A function that returns a side returns SIDE_UNKNOWN with `err` if it can't be
 * told: then both volumes are kept.
 */
#include "modules/guest/switch.h"
#include "modules/move/journal.h"

/* A volume that no guest had attached. `names`: what the configuration has; it only counts while switching. */
enum move_side outcome_of_copy(const Move *m, enum guest_names names, struct storaged_error *err);

/* After its node was lost: by the source's mark, and by the owners of the <vmid>.conf that have each volume. */
enum move_side outcome_without_journal(enum volume_move_phase source, enum guest_owner of_source,
                                       enum guest_owner of_target);

/* --- plain QEMU */

/* Whether the guest's configuration is what says that the switch has taken place. */
bool outcome_is_in_config(const Move *m, const MoveDisk *d);
/* If not: what the journal says. */
enum guest_names outcome_in_notes(const Move *m, const MoveDisk *d);
/* Once QEMU has no job for the disk. If the disk was unplugged, the commit counts. */
enum move_side outcome_of_qemu(enum guest_names commit, bool has_target_node, bool has_source_device);
/* After QEMU has ended. is_source_in_use: by a guest that was started since. */
enum move_side outcome_without_qemu(const MoveDisk *d, enum guest_names commit, bool is_source_in_use,
                                    struct storaged_error *err);

/* --- libvirt */

/* Once it has no job for the disk. `from` and `to` are the domain's drives on these volumes, or NULL. */
enum move_side outcome_of_libvirt(const MoveDisk *d, const DiskRef *from, const DiskRef *to,
                                  struct storaged_error *err);

/* --- Proxmox VE */

typedef struct QmOutcome {
        enum move_side side;
        const char *volid; /* what is in the disk's place; borrowed */
        bool is_foreign;   /* somebody else has put it there */
} QmOutcome;

/* Whether the target storage had the volume when qm was started. */
bool outcome_was_there_before(const MoveDisk *d, const char *volid);
/* Once qm has ended. The guest runs on `live` and is configured with `configured`; each may be NULL. */
QmOutcome outcome_of_qm(const MoveDisk *d, const char *live, const char *configured, struct storaged_error *err);

/* --- leases and marks */

enum lease_outcome {
        LEASE_STAYS,
        LEASE_ENDS,       /* the volume is deactivated */
        LEASE_IF_MANAGED, /* it stays active; its lease only stays if Proxmox VE will end it */
};

/* Of the live copy, which the move has activated. */
enum lease_outcome outcome_of_lease(const Move *m, const MoveDisk *d);
/* Whether the move may give that side a mark in `state`, in place of the one that was `found`. */
int outcome_check_move_state(const Move *m, const MoveDisk *d, enum move_side side, enum volume_move_phase state,
                             const VolumeMoveState *found, struct storaged_error *err);
