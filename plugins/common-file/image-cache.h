/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Caches headers of images as long as the files don't change. */
#include "wire/image/image.h"
#include "common-tree/tree.h"

typedef struct ImageRecord {
        uint64_t inode, file_bytes;
        int64_t mtime_ns, ctime_ns;
        uint64_t bytes; /* virtual size; STORAGED_SIZE_UNKNOWN if invalid */
        char *backing;  /* owned; NULL: none */
        uint32_t n_snapshots;
        bool is_valid;
        bool is_used; /* of the table's slot */
} ImageRecord;

typedef struct ImageCache {
        ImageRecord *slots;
        size_t n_slots, n_used; /* n_slots: power of two, or 0 */
        uint64_t n_reads;       /* headers read so far */
} ImageCache;

ImageCache *image_cache_new(void);
ImageCache *image_cache_free(ImageCache *c);

/*
 * The header of an image; reads the file only if inode, length, mtime or ctime have changed. *ret belongs to the cache
 * and is valid until the next call. For a damaged header is_valid is false. If the file can't be read, returns a
 * negative errno and caches nothing.
 */
int image_cache_get(ImageCache *c, Tree *tree, const char *rel, uint32_t format, const TreeAttr *attr,
                    const ImageRecord **ret);
/* Reads the header, without the cache. */
int image_read(Tree *tree, const char *rel, uint32_t format, ImageInfo *ret);
