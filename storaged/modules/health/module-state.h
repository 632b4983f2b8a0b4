/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `health` keeps in each Core. Each comment names the file that owns the member. */
#include "core/module.h"

typedef struct HealthModuleState {
        struct Monitor *monitor; /* monitor/monitor.h; NULL in a passive core, which runs no background tasks */
} HealthModuleState;

HealthModuleState *health_module_state(const Core *c);
