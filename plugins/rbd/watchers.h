/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Lists the clients that have an image open for writing. */
#include "rbd/store.h"

#define WATCHERS_MAX 64

typedef struct Watchers {
        rbd_image_watcher_t items[WATCHERS_MAX];
        size_t n;
} Watchers;

/* Appends the addresses of the clients that held a lock when `image` was opened. They may be dead. */
int watchers_list_lockers(rbd_image_t image, StrList *ret);
/* Whether the client with that instance id is known to hold the lock, alive or not. */
bool watchers_is_locker(rbd_image_t image, uint64_t client);
/*
 * Lists an image's watchers, except the daemons of rbd-mirror, which copy an image while a guest uses it. Returns
 * -ERANGE if there are more than WATCHERS_MAX.
 */
int watchers_read(rados_ioctx_t io, rbd_image_t image, Watchers *ret);
/*
 * Lists only the watchers that write. QEMU watches an image even to read its snapshot, so with the feature
 * exclusive-lock only the lock's owner counts. That is the owner at the time when `image` was opened.
 */
int watchers_read_writers(rados_ioctx_t io, rbd_image_t image, Watchers *ret);
void watchers_deinit(Watchers *w);
