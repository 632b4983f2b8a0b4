/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the module keeps in memory. All of it may be lost. */
#include "modules/guest-backup/backup-plan.h"

typedef struct GuestBackupModuleState {
        LIST_HEAD(, ActiveBackup) active; /* active.h */
        int64_t last_time;                /* the time in the name of this node's latest backup */
        /* {a guest's name or UUID: until when it gets no scheduled backup, on the monotonic clock}; or NULL */
        json_object *postponed;

        LIST_HEAD(, Clone) clones; /* clone.c */
        unsigned n_new_guests;     /* how many guests are being restored or cloned */
        uint32_t last_vmid;        /* the highest VMID that was chosen for one of them, or 0 */

        /* The scheduler's state. */
        BackupPlan plan;
        bool has_plan;    /* the first round has ended */
        char *plan_error; /* why the last round has failed, or NULL */
        bool has_scheduled_backup;
        char *scheduled_upid; /* that backup's task */
        bool is_ending;       /* storaged was asked to stop */
} GuestBackupModuleState;

GuestBackupModuleState *guest_backup_module_state(const Core *c);
