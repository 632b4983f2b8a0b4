/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Acquires the volumes of an HA guest that this node is about to start, and releases them after the guest has stopped.
 */
#include "core/job/job.h"
#include "modules/ha-state/store.h"

/*
 * Gets the volumes from the nodes that hold their leases. `ret_active` lists the volumes that a takeover has already
 * activated. An error postpones the guest's start.
 */
int job_ha_disks_take(Job *j, const StrList *volumes, StrList *ret_active, struct storaged_error *err);
/* Returns -ENOLCK while QEMU's lock is on an image. An NFS server may keep a dead node's lock for minutes. */
int job_ha_disks_check_unlocked(Job *j, const StrList *volumes, struct storaged_error *err);
/*
 * Returns -EBUSY while one of the volumes is being moved. The guest's start must not even be tried then, because a
 * refused start releases the lease, which would break the move.
 */
int job_ha_disks_check_not_moving(Job *j, const StrList *volumes, struct storaged_error *err);
int job_ha_disks_activate(Job *j, const StrList *volumes, const StrList *except, struct storaged_error *err);
/* Deactivates the listed volumes that this node holds. */
int job_ha_disks_release(Job *j, const StrList *volumes, struct storaged_error *err);

enum ha_disks_place {
        HA_DISKS_FREE,
        HA_DISKS_HERE,      /* this node holds some of the volumes, and no other node holds any */
        HA_DISKS_ORPHANED,  /* all other nodes that hold the volumes are confirmed to be off */
        HA_DISKS_ELSEWHERE, /* another node holds one of the volumes */
};

int job_ha_disks_locate(Job *j, const StrList *volumes, enum ha_disks_place *ret, struct storaged_error *err);
