/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Whether the memory that libvirt is about to restore still matches the guest's disks. */
#include "modules/guest/volumes.h"
#include "modules/libvirt/hook/event.h"

enum { MEMORY_E_ELSEWHERE = 1 }; /* the memory is valid, but another node holds the disks' leases for it */

/*
 * Checks that a guest's saved memory still matches its disks. The check uses `own`, this node's record of the save, and
 * the records of other nodes. Fails with -EBUSY if the memory may not match.
 */
int job_memory_check(Job *j, const HookEvent *e, const Saved *own, const GuestVolumes *volumes,
                     struct storaged_error *err);
