/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Tracks disks that are configured in two Proxmox VE guests on the same node. Up to release 0.4.0 both guests could run
 * at once. So each node records the cases that it finds when this release first runs there, and those guests may still
 * run together.
 */
#include "modules/guest/inventory.h"

extern const BackgroundTask double_use_background_task;

/*
 * Tells whether two references to one volume conflict, because one of them writes. NULL stands for an unknown
 * reference.
 */
bool double_use_conflicts(const DiskRef *a, const DiskRef *b);
/* Counts the drives on each volume, so that a search for all volumes takes linear time. Returns a new reference. */
json_object *double_use_make_index(const Inventory *guests);
/*
 * Returns the next guest after `g` that is on the same node and also uses the volume of `drive`, or NULL. The result is
 * borrowed. Does no I/O.
 */
const Guest *double_use_find_next(const Inventory *guests, json_object *index, const Guest *g, const DiskRef *drive);
/* Returns 1 if the two guests already shared the volume when storaged was upgraded from 0.4.0 or older, else 0. */
int job_double_use_is_recorded(Job *j, const char *volid, const char *guest, const char *other,
                               struct storaged_error *err);
