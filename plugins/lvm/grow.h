/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The actions with which the daemon watches and grows thin disks (modules/thin). */
#include "lvm/lvm.h"

extern const struct storaged_property grow_params[], grow_measure_params[];

/*
 * {"step", "extent", "wipes", "locks", "images": any qcow2 volume is active on this node, "disks": the thin ones among
 * them, as
 * [{"volume", "uuid", "device", "size", "limit", "behind"}]}
 */
int grow_list(Lvm *l, json_object **ret, STORAGED_ERR);
/*
 * {"end", "limit"} of the image, and the "size" of its device; "traced": the end covers all writes since the trace
 * began, also unflushed ones.
 */
int grow_measure(Lvm *l, const struct storaged_config *args, json_object **ret, STORAGED_ERR);
/*
 * {"size"} of the device afterwards, which is less than asked for if space is short. -ENOSPC: there is none at all;
 * -EUSERS: the volume may be migrating, so take the storage's lock.
 */
int grow_extend(Lvm *l, const struct storaged_config *args, json_object **ret, STORAGED_ERR);
