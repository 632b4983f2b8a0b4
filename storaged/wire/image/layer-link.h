/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Defines the links through which a running guest opens the layers of a qcow2 volume on LVM (decision 0070).
 *
 * A snapshot or merge renames a volume's layers, but QEMU and libvirt keep using the paths that they began with. A link
 * leads to the same layer after a rename. Its path is LAYER_LINKS/GROUP@VOLUME@SET/NAME. The directory is a "set": it
 * also has a link for each snapshot and template, because a qcow2 header names its backing file without a directory.
 *
 * The links exist on one node only, while the volume is active. Everywhere else, a link stands for /dev/GROUP/VOLUME.
 * The functions here allocate nothing, so that storaged-guard can use them.
 */
#include "base/str.h"

#define LAYER_LINKS "/dev/storaged/layers"
#define LAYER_START_SET "start" /* the set that a guest starts on */
/* The plugin's action that creates the links. Only the types that have it change layers under a running guest. */
#define LAYER_LINK_ACTION "link-layers"
/*
 * The path prefix of the empty overlays that a guest uses temporarily while it reopens its images through the links in
 * LAYER_LINKS.
 */
#define LAYER_PARKING "/var/lib/libvirt/images/storaged-"
#define LAYER_DETOUR "/." /* a prefix that gives a path another spelling */

/* Returns whether the path is a link to one of a volume's own layers. A link to its template is not. */
bool layer_is_link(const char *path);
/* If the path is a link to a layer or a template, overwrites it with the shorter path of the volume or template. */
void layer_link_to_path(char *path);
/*
 * Does the same to each link in XML that libvirt has formatted. The <backingStore> below a link is removed, because it
 * would be outdated by the next snapshot.
 */
void layer_links_to_paths(char *xml);

static inline const char *layer_skip_detour(const char *path)
{
        while (str_skip(path, LAYER_DETOUR "/"))
                path += strlen(LAYER_DETOUR);
        return path;
}
