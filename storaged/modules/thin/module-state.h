/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `thin` keeps in each Core. Each comment names the file that owns the member. */
#include "core/module.h"

typedef struct ThinModuleState {
        struct ThinWatch *watch; /* watch.h; NULL until a thin disk may be active */
        StrList task_loans;      /* the volumes that are extended for a task of Proxmox VE, as their records say */
} ThinModuleState;

ThinModuleState *thin_module_state(const Core *c);
