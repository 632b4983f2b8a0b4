/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `fencing` keeps in each Core. Each comment names the file that owns the member. */
#include "base/str.h"
#include "core/module.h"

typedef struct FencingModuleState {
        struct Fencing *upkeep; /* owned by upkeep.c; NULL in a read-only Core, which runs no background tasks */
        /* Owned by ability.c: {STORAGE: why it can't fence, or "" if it can}, as this node has last found. Or NULL. */
        json_object *obstacles;
        StrList silent_nodes;   /* owned by silent-nodes.c */
        uint64_t returned_usec; /* when this node was first asked to end its old guests since its fence; or 0 */
} FencingModuleState;

FencingModuleState *fencing_module_state(const Core *c);
