/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `members` keeps in each Core. Each comment names the file that owns the member. */
#include "core/module.h"

typedef struct MembersModuleState {
        bool has_renewal_failed; /* renewal.c: the last attempt left work to do */
} MembersModuleState;

MembersModuleState *members_module_state(const Core *c);
