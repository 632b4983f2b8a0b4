/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Whether the memory that libvirt is about to restore still matches the guest's disks. */
#include "modules/guest/volumes.h"
#include "modules/libvirt/hook/event.h"

enum { MEMORY_E_ELSEWHERE = 1 }; /* it does, but another node keeps the disks for it */

/* `own`: this node's note. -EBUSY says why it may not match. */
int job_memory_check(Job *j, const HookEvent *e, const Saved *own, const GuestVolumes *volumes,
                     struct storaged_error *err);
