/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds the guests whose file locks an NFSv4 server has dropped, as it does after an outage that lasts longer than its
 * lease. The kernel then fails all I/O on those descriptors, although the storage works again.
 */
#include "modules/guest/inventory.h"

/*
 * Tests guests for lost NFS file locks, and stores the result with the list of paused guests (pauses.h). With
 * `tests_all`, all guests on NFSv4 are tested, and otherwise only those that may be affected. Call pauses_keep() first.
 */
int job_lost_locks_find(Job *j, const Inventory *guests, bool tests_all, struct storaged_error *err);
/* -ENOLCK if the guest has lost a lock, so that resuming it is of no use. */
int lost_locks_check(const Core *c, const Guest *g, struct storaged_error *err);
