/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "core/core.h"

/*
 * A dry run of the storage's part of a live migration, for a guest on any node. Replies {"guest", "node", "target",
 * "possible", "reason"?, "disks": [{"key", "volume"?, "path"?, "possible", "code"?, "reason"?}]}. Copies the texts.
 */
void migrate_check(Core *c, const char *guest, const char *target, reply_fn fn, void *userdata);
