/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Image files that are built on a volume, whether or not a storage lists them or a guest has them. */
#include "modules/guest/inventory.h"

/* Appends to v->overlays those on all of this node's storages. It fails if `storage`, the volumes' own, can't be read.
 */
int job_find_overlays(Job *j, const char *storage, Inventory *v, struct storaged_error *err);
/* Only those in the directory of that volume, where libvirt puts them. */
int job_find_overlays_beside(Job *j, const char *volid, Inventory *v, struct storaged_error *err);
/* Pure. Borrowed, or NULL. */
const DiskRef *overlays_get(const Inventory *v, const char *volid);
