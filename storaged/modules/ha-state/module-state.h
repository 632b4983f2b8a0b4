/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `ha-state` keeps in each Core. Each comment names the file that owns the member. */
#include "core/module.h"

typedef struct HaStateModuleState {
        bool is_ha_used; /* whether the cluster has HA resources (store.h) */
} HaStateModuleState;

HaStateModuleState *ha_state_module_state(const Core *c);
