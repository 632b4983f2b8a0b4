/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The dirty bitmaps of incremental backups, "bitmap-NAME". libvirt's own need a checkpoint, which a raw disk can't
 * have. Ours are not persistent, and so end with QEMU. Each step concerns args["disk"], and the bitmaps of
 * args["series"].
 *
 *   begin   adds the bitmap of the "token", and removes all others but that of the "parent", which is a token, too
 *           → {"node", "index", "has-parent"}, or {"read-only"} without any change
 *   export  takes that answer as "begun", once libvirt's backup has begun. Offers a copy of the parent's bitmap on that
 *           backup's NBD server → {"export", "context"}
 *
 * The new bitmap begins before the backup's instant, and the parent's is copied after it. So each has at least the
 * changes between two backups.
 */
#include "helpers/guest/libvirt/domain.h"

int bitmap_run_in_domain(virDomain *domain, const char *op, json_object *args, json_object **ret,
                         struct storaged_error *err);
