/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Lets storaged's copy engine read and write an open RBD image, or has Ceph copy the image itself. */
#include "common/stream.h"
#include "rbd/osd-hash.h"
#include "rbd/store.h"

#define ORIGIN_MAX 512

typedef struct RbdDisk {
        struct storaged_disk disk;
        RbdStore *store;
        rbd_image_t image; /* borrowed */
        uint8_t *map;      /* a bit for each part of the image that may have data; NULL until read */
        uint64_t data_bytes;
        uint64_t mapped_end; /* for a target image: the offset up to which `map` was read since the last flush */
        OsdHasher hasher;
        pthread_mutex_t mutex;
        unsigned n_requests; /* requests in flight; the timeout runs while there are any */
} RbdDisk;

/* Wraps an open image for the copy engine. `name` is borrowed, and *d must not move. */
void rbd_disk_init(RbdDisk *d, RbdStore *s, rbd_image_t image, const char *name, uint64_t bytes);
/* Frees the disk's members. Also accepts a zeroed RbdDisk. */
void rbd_disk_deinit(RbdDisk *d);
/* Asks Ceph where the image has data. */
int rbd_disk_read_map(RbdDisk *d, STORAGED_ERR);
/* Like rbd_disk_read_map(), but asks where the image may differ from an older snapshot. Other parts count as holes. */
int rbd_disk_read_changes(RbdDisk *d, const char *since, STORAGED_ERR);
/*
 * Describes the image as the source of a copy within Ceph, for a stream's field `origin`. Returns the text in `buf`, or
 * NULL if rbd_copy() is unsuitable for the image. `d` must not be a snapshot, and its map must have been read.
 */
const char *rbd_disk_get_origin(RbdDisk *d, char buf[static ORIGIN_MAX]);
/*
 * Lets Ceph itself copy the data into the new image, if the stream's source (its field `origin`) is an image in the
 * same Ceph cluster that this storage's user may read. stream->is_copied says whether Ceph has made the copy.
 */
int rbd_disk_copy_origin(RbdDisk *d, struct storaged_stream *stream, STORAGED_ERR);
