/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `proxmox` keeps in each Core. Each comment names the file that owns the member. */
#include "core/module.h"

typedef struct ProxmoxModuleState {
        json_object *pve_state;         /* host.c: the cached result of pve-check */
        json_object *pve_findings;      /* plugin-watch.c: the problems that the last check of the plugin has found */
        json_object *pve_lost_settings; /* settings.c: the settings that have vanished from storage.cfg */
} ProxmoxModuleState;

ProxmoxModuleState *proxmox_module_state(const Core *c);
