/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Functions by which modules query a volume's lease. tools/check-layers keeps modules from reading the lease directly.
 */
#include "core/volume/records.h"

/* Where a volume is active, seen from one node. */
enum volume_place {
        HELD_NOWHERE,
        HELD_HERE,      /* only this node holds the volume */
        HELD_ELSEWHERE, /* another node holds the volume, and this node does not */
        HELD_LEAVING,   /* the volume is migrating away: this node and the target hold it */
        HELD_ARRIVING,  /* the volume is migrating here: this node and the source hold it */
};

/* The following functions do no I/O and change nothing. The names that they return are borrowed from `v`. */

enum volume_place volume_get_place(const VolumeRecords *v, const char *node);
bool volume_is_free(const VolumeRecords *v);
bool volume_is_held_by(const VolumeRecords *v, const char *node);
/* Returns the node that holds the volume, which is the source during a migration. Returns NULL for a free volume. */
const char *volume_get_holder(const VolumeRecords *v);
/* Returns the target of a migration once that node has joined the lease, else NULL. */
const char *volume_get_target(const VolumeRecords *v);
/* Stores in `ret` the nodes other than `node` that hold the volume's lease, and returns their number. */
size_t volume_list_other_holders(const VolumeRecords *v, const char *node, const char *ret[static 2]);
/* Returns the id of the boot in which the node has last activated the volume, or "" if that is not known. */
const char *volume_get_holder_boot(const VolumeRecords *v, const char *node);
/* Returns -EBUSY, with a message that names the volume's holder. */
int volume_refuse(const VolumeRecords *v, struct storaged_error *err);

/* Tells whether the volume has a move state that nothing but `pvesm unmark` may end if the state's node is lost. */
bool volume_awaits_administrator(const VolumeRecords *v);

/* Tells whether the volume has a valid migration ticket. */
bool volume_is_migrating(const VolumeRecords *v);
/*
 * Returns the node that must deactivate the volume to end its migration, or NULL. If the migration ticket does not yet
 * say whether to commit or abort, `decision` is assumed.
 */
const char *volume_get_leaver(const VolumeRecords *v, enum ticket_state decision);
/* Fails if `node` would not be allowed to prepare the volume's migration to `target`. */
int volume_check_migration(const VolumeRecords *v, const char *node, const char *target, struct storaged_error *err);

/*
 * Tells whether the one node that holds the volume's lease may no longer need it. `boot` is that node's current boot
 * id.
 */
bool volume_may_have_lapsed(const VolumeRecords *v, const char *boot);

/*
 * Tells whether the volume's lease comes from an explicit request to activate it. Returns false if the volume is free,
 * or if storaged took the lease only because it found the volume in use.
 */
bool volume_was_asked_for(const VolumeRecords *v);

/*
 * Identifies one uninterrupted period in which a node has held a volume's lease. The struct is zeroed if the node is
 * not the only holder.
 */
typedef struct Tenure {
        uint64_t since_s, generation;
} Tenure;

Tenure volume_get_tenure(const VolumeRecords *v, const char *node);

/* Returns the id of the process that has activated the volume, or 0 if it is unknown. */
uint32_t volume_get_activator(const VolumeRecords *v);
/* Returns the activating process if it still runs on this node, else 0. This function reads /proc. */
uint32_t volume_find_activator(const VolumeRecords *v, const char *here);
