/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Defines the links through which a running guest opens its images during a snapshot or merge.
 *
 * Those operations rename a volume's images. But QEMU reopens an image by its path whenever the image becomes read-only
 * or writable. So the guest is first switched to links that keep pointing to the same image after a rename:
 * LAYER_LINKS/GROUP@VOLUME@UUID.
 *
 * The links exist on one node only. When the guest migrates to another node, libvirt's hook turns them back into
 * /dev/GROUP/VOLUME.
 */
#include "base/str.h"

#define LAYER_LINKS "/dev/storaged/layers"
/*
 * The path prefix of the empty overlays that a guest uses temporarily while it reopens its images through the links in
 * LAYER_LINKS.
 */
#define LAYER_PARKING "/var/lib/libvirt/images/storaged-"
#define LAYER_DETOUR "/." /* a prefix that gives a path another spelling */

/*
 * Returns whether the path is a link in LAYER_LINKS or a temporary overlay (LAYER_PARKING). A guest has such paths only
 * during a snapshot or merge.
 */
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
