/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Lists the guest images of a storage. */
#include "common-file/filestore.h"
#include "common-file/image-cache.h"

#define LISTING_READ_REMEDY "let root read its files; on NFS, export them with no_root_squash"

/* A guest image. Its strings are valid only during the callback. */
typedef struct ListedImage {
        uint32_t vmid;
        const char *file;
        uint32_t format; /* one bit */
        const TreeAttr *attr;
        uint64_t bytes; /* virtual, or STORAGED_SIZE_UNKNOWN */
        bool is_valid;
        int read_error;       /* its header, or that of one of its snapshots, can't be read: its template is unknown */
        const char *backing;  /* as in the header, or NULL */
        uint32_t basevmid;    /* of a linked clone, else 0 */
        const char *base;     /* file of its template, or NULL */
        uint32_t n_snapshots; /* inside the image */
} ListedImage;

typedef int (*ListedImageFn)(void *userdata, const ListedImage *image);

/* All guest images, or those of one VMID. */
int listing_images(FileStore *fs, uint32_t vmid, ListedImageFn fn, void *userdata, struct storaged_error *err);
/* One of them. -ENOENT. */
int listing_image(FileStore *fs, STORAGED_VOL, ListedImageFn fn, void *userdata, struct storaged_error *err);
/*
 * Sets ret to the volume name of any linked clone of the template, or to "". Fails if an image can't be read, or if the
 * storage lacks one of its parts.
 */
int listing_find_clone(FileStore *fs, uint32_t basevmid, const char *base, char ret[static STORAGED_VOLNAME_MAX],
                       struct storaged_error *err);
