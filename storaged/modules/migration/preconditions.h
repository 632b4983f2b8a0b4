/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Where a guest of this node can migrate to, in the form that Proxmox VE's clients expect. It changes nothing. */
#include "core/core.h"

/*
 * Checks whether the guest can migrate to `target`, or to each other node if `target` is NULL. Copies the strings. The
 * reply has the schema MigrationPreconditions in guests.answers.
 */
void preconditions_get(Core *c, const char *guest, const char *target, bool with_local_disks, reply_fn fn,
                       void *userdata);
