/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Leases follow what libvirt's guests have open: the hook covers their start and end, and this duty the time between.
 */
#include "core/job/duty.h"

extern const Duty follow_duty;

void follow_end(Core *c);
/*
 * For the hook: replies with [{"volume", "readonly"}], the volumes that begin and end with the guest. `guest` has its
 * "uuid" and the "needs" of its disks, each with QEMU's file name as "path" (wire/guest.h). Borrows it.
 */
void follow_list_volumes(Core *c, json_object *guest, reply_fn fn, void *userdata);
