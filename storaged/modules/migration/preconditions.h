/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Where a guest of this node can migrate to, in the form that Proxmox VE's clients expect. It changes nothing. */
#include "core/core.h"

/* `target` NULL: all other nodes. Copies the texts. The answer is MigrationPreconditions of guests.answers. */
void preconditions_get(Core *c, const char *guest, const char *target, bool with_local_disks, reply_fn fn,
                       void *userdata);
