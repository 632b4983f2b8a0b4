/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the other rooms may ask about a volume's lease. They never read it themselves; tools/check-layers sees to that.
 */
#include "core/volume/records.h"

/* Where a volume is active, seen from one node. */
enum volume_place {
        HELD_NOWHERE,
        HELD_HERE,      /* and nowhere else */
        HELD_ELSEWHERE, /* and not here */
        HELD_LEAVING,   /* here, and on the target of its migration */
        HELD_ARRIVING,  /* here, and on the source */
};

/* All of these are pure, and names are borrowed from `v`. */

enum volume_place volume_get_place(const VolumeRecords *v, const char *node);
bool volume_is_free(const VolumeRecords *v);
bool volume_is_held_by(const VolumeRecords *v, const char *node);
/* During a migration, its source. NULL: it is free. */
const char *volume_get_holder(const VolumeRecords *v);
/* The target, once it has joined; else NULL. */
const char *volume_get_target(const VolumeRecords *v);
/* The holders apart from `node`. Returns how many there are. */
size_t volume_list_other_holders(const VolumeRecords *v, const char *node, const char *ret[static 2]);
/* Returns -EBUSY, and says who holds it. */
int volume_refuse(const VolumeRecords *v, struct storaged_error *err);

/* Whether it has a ticket that is not void. */
bool volume_is_migrating(const VolumeRecords *v);
/* The holder that has to deactivate it to end its migration, or NULL. `decision` counts unless there is one already. */
const char *volume_get_leaver(const VolumeRecords *v, enum ticket_state decision);
/* Fails if `node` could not prepare its migration to `target`. */
int volume_check_migration(const VolumeRecords *v, const char *node, const char *target, struct storaged_error *err);

/* Whether its only holder, which is now in that boot, may no longer need it. */
bool volume_may_have_lapsed(const VolumeRecords *v, const char *boot);

/* Whether somebody has activated it. Otherwise it is free, or storaged has found it in use. */
bool volume_was_asked_for(const VolumeRecords *v);

/* One uninterrupted time in which a node has held a volume. Zeroed: the node does not hold it alone. */
typedef struct Tenure {
        uint64_t since_s, generation;
} Tenure;

Tenure volume_get_tenure(const VolumeRecords *v, const char *node);

/* Whether the process that has activated it is known. */
uint32_t volume_get_activator(const VolumeRecords *v);
/* That process, if it still runs on this node; else 0. Not pure. */
uint32_t volume_find_activator(const VolumeRecords *v, const char *here);
