/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The actions with which the daemon watches and grows thin disks (modules/thin). */
#include "lvm/lvm.h"

extern const struct storaged_property grow_params[], grow_measure_params[], grow_all_params[];

/*
 * Lists the thin disks that are active on this node. The answer is {"step", "extent", "wipes", "locks", "images",
 * "disks": [{"volume", "uuid", "device", "size", "limit", "behind", "inflating"}]}. "images" says whether any qcow2
 * volume is active here, thin or not.
 */
int grow_list(Lvm *l, json_object **ret, STORAGED_ERR);
/*
 * Measures a thin disk. The answer has the offset at which the image ends ("end"), the size to which it may grow
 * ("limit"), and the "size" of its device. "traced" says that the kernel traces the writes to the device, so that "end"
 * covers all writes since tracing began, even unflushed ones. "flushed" is the end that the image itself shows.
 */
int grow_measure(Lvm *l, const struct storaged_config *args, json_object **ret, STORAGED_ERR);
/*
 * Extends a thin disk. Answers with the new "size" of its device, which is less than requested if space is short.
 * Returns -ENOSPC if there is no space at all, and -EUSERS if the volume may be migrating; then repeat the call with
 * the storage's lock.
 */
int grow_extend(Lvm *l, const struct storaged_config *args, json_object **ret, STORAGED_ERR);
/*
 * Extends several thin disks for their guests, none of which migrates. The answer has {VOLUME: {"size"}} for each, or
 * {VOLUME: {"errno", "error"}} after a failure. It lacks the disks for which there was no time.
 */
int grow_extend_all(Lvm *l, const struct storaged_config *args, json_object **ret, STORAGED_ERR);
