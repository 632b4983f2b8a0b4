/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Shows the cluster locks of all nodes. */
#include "core/core.h"

/*
 * Lists the cluster locks, and replies with [{name, local?, node?, reason?, held_for?, age?, waiting}]. An entry
 * without `node` is a lock that another program holds.
 */
void locks_query(Core *c, reply_fn fn, void *userdata);
