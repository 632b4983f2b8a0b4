/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The actions with which the daemon turns thin disks into full-size ones (modules/thin/inflate.c). */
#include "lvm/lvm.h"

extern const struct storaged_property inflate_plan_params[], inflate_step_params[];

/*
 * Describes what an inflation of one volume, or of all, would do. The answer is {"available", "images", "disks":
 * [{"volume", "needs", "snapshots", "snapshot-size", "unfinished", "template", "clone",
 * "remove-snapshots", "reason"?}]}. It leaves out disks that
 * need nothing, and includes templates and linked clones even if they are not thin. "images" says whether one of the
 * volumes is qcow2.
 */
int inflate_plan(Lvm *l, const struct storaged_config *args, json_object **ret, STORAGED_ERR);
/*
 * Takes the next step, which is one LVM command. The caller holds the storage's lock, and no other node has the volume
 * active. The answer is {"state", "log"?}, and its state is "more", "done", or "thin" if no inflation has begun.
 */
int inflate_step(Lvm *l, const struct storaged_config *args, json_object **ret, STORAGED_ERR);
/* Gives up an unfinished inflation. Fails with -EBUSY if a layer is no longer thin. */
int inflate_abort(Lvm *l, const struct storaged_config *args, STORAGED_ERR);
