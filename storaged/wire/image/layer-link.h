/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A snapshot or a merge renames the images of a volume, but QEMU opens an image again by its path whenever it becomes
 * read-only or writable. So the guest first gets links that follow each image: LAYER_LINKS/GROUP@VOLUME@UUID. They
 * exist on one node only. libvirt's hook turns them back into /dev/GROUP/VOLUME when the guest arrives elsewhere.
 */
#include "base/str.h"

#define LAYER_LINKS "/dev/storaged/layers"
/* The path prefix of the empty overlays that a guest uses temporarily while it switches to the links. */
#define LAYER_PARKING "/var/lib/libvirt/images/storaged-"
#define LAYER_DETOUR "/." /* a prefix that gives a path another spelling */

/* Returns whether the path is a link or a parking overlay, which a guest has only during a snapshot or merge. */
static inline bool layer_is_stand_in(const char *path)
{
        return str_skip(path, LAYER_LINKS "/") || strstr(path, LAYER_PARKING);
}

static inline const char *layer_skip_detour(const char *path)
{
        while (str_skip(path, LAYER_DETOUR "/"))
                path += strlen(LAYER_DETOUR);
        return path;
}
