/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shows the cluster locks of all nodes. */
#include "core/core.h"

/* Reply: [{name, local?, node?, reason?, held_for?, age?, waiting}]; no node: another program holds the lock. */
void locks_query(Core *c, reply_fn fn, void *userdata);
