/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets the OSDs hash the objects of an RBD image. librbd has no call for that, so this file addresses the objects
 * itself, but only in the plain layout, in which object N holds the N-th part of the image.
 *
 * Nothing is concluded from a missing hash. The caller reads such blocks through librbd.
 */
#include "rbd/osd-hash.h"

#include <endian.h>
#include <inttypes.h>
#include <sys/param.h>

#include "wire/hashing-disk.h"

/* The features that are known to keep the data in the image's own objects. A live migration, for example, does not. */
#define PLAIN_FEATURES                                                                                         \
        (RBD_FEATURE_LAYERING | RBD_FEATURE_STRIPINGV2 | RBD_FEATURE_EXCLUSIVE_LOCK | RBD_FEATURE_OBJECT_MAP | \
         RBD_FEATURE_FAST_DIFF | RBD_FEATURE_DEEP_FLATTEN | RBD_FEATURE_DATA_POOL | RBD_FEATURE_OPERATIONS)

/* An OSD's answer to a checksum operation, in little-endian byte order. */
typedef struct __attribute__((packed)) HashReply {
        uint32_t count;
        uint64_t hashes[HASHED_BLOCKS_MAX];
} HashReply;

static bool has_plain_layout(rbd_image_t image)
{
        uint64_t features, stripe_count, parent_bytes;
        uint8_t is_old_format;

        if (rbd_get_old_format(image, &is_old_format) < 0 || is_old_format)
                return false;
        if (rbd_get_features(image, &features) < 0 || (features & ~PLAIN_FEATURES))
                return false;
        if (rbd_get_stripe_count(image, &stripe_count) < 0 || stripe_count != 1)
                return false;
        return rbd_get_overlap(image, &parent_bytes) >= 0 && parent_bytes == 0;
}

bool osd_hasher_init(OsdHasher *h, RbdStore *s, rbd_image_t image)
{
        rbd_image_info_t info;
        int64_t pool;

        if (!has_plain_layout(image) || rbd_stat(image, &info, sizeof(info)) < 0)
                return false;
        if (rbd_get_block_name_prefix(image, h->prefix, sizeof(h->prefix)) < 0)
                return false;
        /* Ask the image for its data pool, because Ceph's own settings may have chosen one. */
        pool = rbd_get_data_pool_id(image);
        if (pool < 0 || rados_ioctx_create2(s->cluster.rados, pool, &h->io) < 0)
                return false;
        rados_ioctx_set_namespace(h->io, s->namespace ?: "");
        h->object_bytes = info.obj_size;
        return true;
}

void osd_hasher_deinit(OsdHasher *h)
{
        ceph_ioctxp(&h->io);
        h->io = NULL;
}

static int request_hashes(const OsdHasher *h, size_t n_blocks, uint64_t offset, HashReply *reply)
{
        rados_read_op_t op = rados_create_read_op();
        char name[sizeof(h->prefix) + sizeof(".0123456789abcdef")];
        const uint64_t seed = 0;
        int r, op_result = 0;

        if (!op)
                return -ENOMEM;
        (void) snprintf(name, sizeof(name), "%s.%016" PRIx64, h->prefix, offset / h->object_bytes);
        rados_read_op_checksum(op, LIBRADOS_CHECKSUM_TYPE_XXHASH64, (const char *) &seed, sizeof(seed),
                               offset % h->object_bytes, n_blocks * HASHED_BLOCK, HASHED_BLOCK, (char *) reply,
                               sizeof(*reply), &op_result);
        rados_read_op_set_flags(op, LIBRADOS_OP_FLAG_FADVISE_NOCACHE);
        r = rados_read_op_operate(op, h->io, name, 0);
        rados_release_read_op(op);
        if (r < 0)
                return r;
        return op_result;
}

int osd_hasher_hash(const OsdHasher *h, size_t n_blocks, uint64_t offset, uint64_t *ret_hashes)
{
        size_t n_wanted = (size_t) MIN(n_blocks, (h->object_bytes - offset % h->object_bytes) / HASHED_BLOCK);
        HashReply reply = { 0 }; /* the answer is empty if the object ends before `offset` */
        int r = request_hashes(h, n_wanted, offset, &reply);
        uint32_t count = le32toh(reply.count);

        /* Report a timeout, because a read would wait for the same OSD once more. */
        if (r == -ETIMEDOUT)
                return r;
        /* The OSD refuses if the object is missing or ends within a block. The read will report any real fault. */
        if (r < 0 || count > n_wanted)
                return 0;
        for (uint32_t i = 0; i < count; i++)
                ret_hashes[i] = le64toh(reply.hashes[i]);
        return (int) count;
}
