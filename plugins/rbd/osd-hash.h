/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Lets the OSDs hash the objects of an RBD image. */
#include "rbd/store.h"

/* Says where an image's data is stored. */
typedef struct OsdHasher {
        rados_ioctx_t io; /* the pool and namespace of the data objects */
        char prefix[128]; /* the part that the names of these objects have in common */
        uint64_t object_bytes;
} OsdHasher;

/* Prepares a zeroed hasher. Returns false if the image has to be read through librbd instead. */
bool osd_hasher_init(OsdHasher *h, RbdStore *s, rbd_image_t image);
/* Frees the hasher's members. Also accepts a zeroed OsdHasher. */
void osd_hasher_deinit(OsdHasher *h);
/* Hashes blocks of the image, as described for HashingDisk.hash. */
int osd_hasher_hash(const OsdHasher *h, size_t n_blocks, uint64_t offset, uint64_t *ret_hashes);
