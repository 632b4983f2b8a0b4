/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The volumes of an HA guest that this node is about to start, or has stopped. */
#include "core/job/background-task.h"
#include "modules/ha-state/store.h"

enum ha_holder {
        HA_HOLDER_ASK,    /* it may be alive: only it can release the volume */
        HA_HOLDER_FENCED, /* the storage must confirm that it can't write */
        HA_HOLDER_GONE,   /* it is off, was reset, or has shut down */
};

/* Pure. `can_fence`: by that node's record, for the volume's storage. */
enum ha_holder ha_judge_holder(const HaNodeRecord *n, bool can_fence);

/* Gets the volumes that other nodes hold, and lists those that it has activated. After an error, the start waits. */
int job_ha_disks_take(Job *j, const StrList *volumes, StrList *ret_active, struct storaged_error *err);
/* -ENOLCK while QEMU's lock is on an image: an NFS server may keep that of a dead node for minutes. */
int job_ha_disks_check_unlocked(Job *j, const StrList *volumes, struct storaged_error *err);
/* -EBUSY while one is being moved. Even a start that is refused would release its lease, and so spoil the move. */
int job_ha_disks_check_not_moving(Job *j, const StrList *volumes, struct storaged_error *err);
int job_ha_disks_activate(Job *j, const StrList *volumes, const StrList *except, struct storaged_error *err);
/* Deactivates those that this node holds. */
int job_ha_disks_release(Job *j, const StrList *volumes, struct storaged_error *err);

enum ha_disks_place {
        HA_DISKS_FREE,
        HA_DISKS_HERE,      /* this node holds some, and no other node holds any */
        HA_DISKS_ORPHANED,  /* all other holders are confirmed to be off */
        HA_DISKS_ELSEWHERE, /* another node holds one */
};

int job_ha_disks_locate(Job *j, const StrList *volumes, enum ha_disks_place *ret, struct storaged_error *err);

/* Takes over the volumes whose migration only waits for a dead node to leave. No other node could get them. */
extern const BackgroundTask ha_tickets_background_task;
