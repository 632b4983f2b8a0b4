/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `san` keeps in each Core. Each comment names the file that owns the member. */
#include "core/module.h"

typedef struct SanModuleState {
        struct MultipathConfig *multipath; /* multipath-config.h; NULL in a passive core */
        struct Luns *luns;                 /* lun.h; NULL in a passive core */
        struct LunWatch *watch;            /* lun-watch.h; NULL in a passive core */
        /* vg-stray.c: the plugins' last answers by storage, and this node's records by name; NULL in a passive core */
        json_object *stray, *published_stray;
        json_object *missed_repairs; /* the volumes that are following a pvmove (vg-missed.h) */
        /* vg-pvmove.c: the volumes of an interrupted pvmove, by storage; NULL in a passive core */
        json_object *interrupted_moves;
} SanModuleState;

SanModuleState *san_module_state(const Core *c);
