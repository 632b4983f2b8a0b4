/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * What a stopped guest needs besides its disks when it goes back in time. A new VM generation ID tells its operating
 * system, such as a domain controller, that it has.
 */
#include "core/job/job.h"
#include "wire/guest.h"

/*
 * Returns 1 if a libvirt guest has UEFI variables or TPM state on its node, else 0. *ret is then that state, or NULL if
 * it has no files yet.
 */
int job_guest_read_firmware(Job *j, const Guest *g, json_object **ret, struct storaged_error *err);
/*
 * Renews the guest's generation ID, if it has one, and puts the optional `firmware` in place. Call it before the disks
 * go back, because a needless new ID does no harm. For a guest of Proxmox VE, the caller has job_guest_lock().
 */
int job_guest_go_back(Job *j, const Guest *g, json_object *firmware, struct storaged_error *err);
