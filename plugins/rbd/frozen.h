/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Temporary snapshots, from which an image is exported while a guest writes to it. Each is noted in the pool before it
 * is taken, so that any node can remove it if the exporter dies.
 */
#include "rbd/store.h"

#define FROZEN_PREFIX "storaged-export-" /* the exporter's instance id follows */

typedef struct Frozen {
        char snapshot[sizeof(FROZEN_PREFIX) + 20]; /* "" until it is noted */
        char image_id[64];
} Frozen;

/* Takes the snapshot, and opens it. While it is open, its watcher shows the other nodes that the exporter lives. */
int frozen_open(RbdStore *s, const char *name, Frozen *ret_frozen, rbd_image_t *ret, STORAGED_ERR);
/* Removes the snapshot. Fails if `result` is an error, or if what was read may be wrong because the snapshot is gone.
 */
int frozen_end(RbdStore *s, const char *name, const Frozen *frozen, int result, STORAGED_ERR);
/* Removes the snapshots of exporters that have died. After a failure, the next call tries again. */
void frozen_sweep(RbdStore *s);
