/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds overlays, which are image files that use a volume as their backing file. An overlay is found even if no storage
 * lists it and no guest uses it.
 */
#include "modules/guest/inventory.h"

/*
 * Appends the overlays on all of this node's storages to v->overlays. Fails if `storage`, which has the volumes in
 * question, can't be read.
 */
int job_find_overlays(Job *j, const char *storage, Inventory *v, struct storaged_error *err);
/* Appends only the overlays in the volume's own directory, where libvirt puts them. */
int job_find_overlays_beside(Job *j, const char *volid, Inventory *v, struct storaged_error *err);
/*
 * Fails with -EBUSY if the volume is a file, and an overlay in its directory has not been merged yet. Call this before
 * a snapshot or resize. Such a change would miss the guest's data in the overlay. It would also make the volume the
 * newer of the two files, and a later start would then take the overlay for merged (domain/newest.h).
 */
int job_check_unmerged_overlay(Job *j, const char *volid, struct storaged_error *err);
/* Returns an overlay that is built on the volume, or NULL. */
const DiskRef *overlays_get(const Inventory *v, const char *volid);
