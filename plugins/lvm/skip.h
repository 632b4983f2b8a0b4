/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Lists, sets and clears LVM's activation-skip flag on existing disks, for modules/san/vg/vg-protect.c. Thin disks
 * always keep the flag, and LVs that were named by hand are left alone.
 *
 * l->state must be current. Each function appends names of LVs to the array `names`.
 */
#include "lvm/lvm.h"

/* Lists the disks without the activation-skip flag. */
int skip_list_lacking(const Lvm *l, json_object *names, STORAGED_ERR);
/* The disks that this host mounts, or has in its fstab. */
int skip_list_host_volumes(Lvm *l, json_object *names, STORAGED_ERR);
/*
 * Sets or clears the activation-skip flag, and always clears it on the disks in the comma-separated list `except`. Each
 * call changes only some disks, so repeat it until it appends no name.
 */
int skip_change(Lvm *l, bool is_set, const char *except, json_object *names, STORAGED_ERR);
