/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `libvirt` keeps in each Core. Each comment names the file that owns the member. */
#include "core/module.h"

typedef struct LibvirtModuleState {
        json_object *announced; /* hook/hook.c: when libvirt has announced a guest, by UUID */
} LibvirtModuleState;

LibvirtModuleState *libvirt_module_state(const Core *c);
