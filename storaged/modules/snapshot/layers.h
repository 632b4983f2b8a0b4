/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Compares a volume's chain of images with what its guest has open. Pure. */
#include "wire/json-struct.h"

typedef struct Layer {
        char *name;        /* of its snapshot, or STORAGED_CHAIN_TOP */
        char *path, *link; /* by its present name; as in wire/image/layer-link.h */
} Layer;

/* Both lists are top down. */
typedef struct Layers {
        VEC(Layer) stored; /* by the headers, without a template's images */
        StrList open;      /* the guest's paths */
        uint64_t written;  /* how far QEMU has written in the first of these */
        bool is_thin;
} Layers;

extern const JsonField layers_fields[];
void layers_deinit(Layers *l);

enum layers_match {
        LAYERS_FOREIGN,
        LAYERS_BY_PATH,  /* the guest has them all, but a rename would mislead it */
        LAYERS_PINNED,   /* it has them all by their links */
        LAYERS_BYPASSED, /* the same without the top: it is not yet in use, or has been merged */
};

enum layers_match layers_match(const Layers *l);
/* Borrowed, or NULL. */
const Layer *layers_find(const Layers *l, const char *name);
/*
 * If the guest has merged the image with this link into the snapshot and has closed it: the link of the image that now
 * lies on the snapshot. Else NULL.
 */
const char *layers_find_above_merged(const Layers *l, const char *snapshot, const char *link);
