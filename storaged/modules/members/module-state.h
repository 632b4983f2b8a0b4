/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The state that the module `members` keeps in each Core. Each comment names the file that owns the member. */
#include "core/module.h"

typedef struct MembersModuleState {
        bool has_renewal_failed; /* the last attempt to replace the cluster's keys was incomplete (renewal.c) */
} MembersModuleState;

MembersModuleState *members_module_state(const Core *c);
