/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Whether the memory that libvirt is about to restore still matches the guest's disks. */
#include "modules/guest/volumes.h"
#include "modules/libvirt/hook/event.h"

enum { MEMORY_E_ELSEWHERE = 1 }; /* the memory matches, but another node keeps the disks for it */

/*
 * Checks the memory by `own`, this node's record, and by those of other nodes. Fails with -EBUSY if it may not match.
 */
int job_memory_check(Job *j, const HookEvent *e, const Saved *own, const GuestVolumes *volumes,
                     struct storaged_error *err);
