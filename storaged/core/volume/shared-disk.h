/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A shared disk is a volume that guests on several nodes deliberately use at once, for example for a cluster file
 * system. It needs no lease and no migration ticket. A record in the cluster directory marks a volume as a shared disk,
 * and is changed only under the volume's lock.
 */
#include "core/volume/lease.h"

/* Returns 1 if the volume is a shared disk, 0 if not, or an error. All three functions may block. */
int shared_disk_get(const Paths *p, const char *volid, struct storaged_error *err);
int shared_disk_set(const Paths *p, const char *volid, bool is_shared, const Fence *fence, struct storaged_error *err);
/* Appends the ids of all shared disks, sorted. */
int shared_disk_list(const Paths *p, StrList *ret, struct storaged_error *err);
