/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Compares a volume's chain of images with the images that its guest has open. Does no I/O. */
#include "wire/json-struct.h"

typedef struct Layer {
        char *name;        /* the name of the layer's snapshot, or STORAGED_CHAIN_TOP */
        char *path, *link; /* the image's current path, and a link that survives renames (wire/image/layer-link.h) */
        char *device;      /* what each link to the image points to */
} Layer;

/* The images of a disk, as the storage and the guest see them. Both lists begin with the top layer. */
typedef struct Layers {
        VEC(Layer) stored; /* the chain according to the image headers, without a template's images */
        StrList open;      /* the paths that the guest has open */
        uint64_t written;  /* the highest offset that QEMU has written in the top open image */
        bool is_thin;
} Layers;

extern const JsonField layers_fields[];
void layers_deinit(Layers *l);

enum layers_match {
        LAYERS_FOREIGN,
        LAYERS_BY_PATH,  /* the guest has all layers open, but by paths that a rename would change */
        LAYERS_PINNED,   /* the guest has all layers open through links that survive a rename */
        LAYERS_BYPASSED, /* like LAYERS_PINNED, but without the top layer, which is new or has been merged */
};

enum layers_match layers_match(const Layers *l);
/* Records that the guest has the layer on `device` open through `link`, which then counts as that layer's link. */
void layers_adopt_link(Layers *l, const char *link, const char *device);
/* Returns the stored layer with the given name, or NULL. The result is borrowed. */
const Layer *layers_find(const Layers *l, const char *name);
/*
 * Checks whether the guest has merged the image at `link` into `snapshot`, and has closed that image. If so, returns
 * the link to the image that now lies directly above the snapshot. Otherwise returns NULL.
 */
const char *layers_find_above_merged(const Layers *l, const char *snapshot, const char *link);
