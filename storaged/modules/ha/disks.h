/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Acquires the volumes of an HA guest that this node is about to start, and releases them after the guest has stopped.
 */
#include "core/job/background-task.h"
#include "modules/ha-state/store.h"

enum ha_holder {
        HA_HOLDER_ASK,    /* the holder may be alive, and has to release the volume itself */
        HA_HOLDER_FENCED, /* the storage must confirm that the holder can't write */
        HA_HOLDER_GONE,   /* the holder is off, was reset, or has shut down */
};

/* Decides how to get a volume from its holder. `can_fence` says whether the holder's record lists the storage. */
enum ha_holder ha_judge_holder(const HaNodeRecord *n, bool can_fence);

/* Gets the volumes from their holders, and lists those that a takeover has activated. An error postpones the start. */
int job_ha_disks_take(Job *j, const StrList *volumes, StrList *ret_active, struct storaged_error *err);
/* Returns -ENOLCK while QEMU's lock is on an image. An NFS server may keep a dead node's lock for minutes. */
int job_ha_disks_check_unlocked(Job *j, const StrList *volumes, struct storaged_error *err);
/* Returns -EBUSY while a volume is being moved. Even a refused start would release the lease, and spoil the move. */
int job_ha_disks_check_not_moving(Job *j, const StrList *volumes, struct storaged_error *err);
int job_ha_disks_activate(Job *j, const StrList *volumes, const StrList *except, struct storaged_error *err);
/* Deactivates the listed volumes that this node holds. */
int job_ha_disks_release(Job *j, const StrList *volumes, struct storaged_error *err);

enum ha_disks_place {
        HA_DISKS_FREE,
        HA_DISKS_HERE,      /* this node holds some of the volumes, and no other node holds any */
        HA_DISKS_ORPHANED,  /* all other holders are confirmed to be off */
        HA_DISKS_ELSEWHERE, /* another node holds one of the volumes */
};

int job_ha_disks_locate(Job *j, const StrList *volumes, enum ha_disks_place *ret, struct storaged_error *err);

/* Takes over the volumes whose migration only waits for a dead node to leave. No other node could get them. */
extern const BackgroundTask ha_tickets_background_task;
