/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the module keeps in memory. All of it may be lost. */
#include "core/core.h"

typedef struct GuestBackupModuleState {
        LIST_HEAD(, ActiveBackup) active; /* active.h */
        int64_t last_time;                /* the time in the name of this node's latest backup */
} GuestBackupModuleState;

GuestBackupModuleState *guest_backup_module_state(const Core *c);
