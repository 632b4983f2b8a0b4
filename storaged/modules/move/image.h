/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The third kind of source, beside volumes and files: an image that another module has found and checked, and that no
 * guest uses. Its "move" only creates a new volume.
 */
#include "base/str.h"
#include "base/vec.h"
#include "core/job/job.h"

#define MOVE_CHECKSUM_SIZE 17

typedef struct MoveImage {
        char *path;      /* names the image in logs and in the journal; it is never opened */
        char *qemu_name; /* by which QEMU opens it. This must name all its layers. */
        const char *format;
        uint64_t size, used;
        uint32_t vmid;                     /* of the new volume */
        char checksum[MOVE_CHECKSUM_SIZE]; /* is set by a copy that is verified */
        char hash[8];                      /* the kind of that checksum, which depends on the target */
} MoveImage;

/*
 * The images of one request. They may change unnoticed while they are read, as an array's snapshot does when it is
 * refreshed. So a verification reads each image a second time, and after the last copy it reads the earlier ones again.
 */
typedef struct MoveImages {
        VEC(MoveImage) list;
        StrList avoided; /* volume ids that the new volumes must not get */
        /* Is called after each copy, before the new volume is kept. Fails if the images may have changed. */
        job_part check;
        void *data;
} MoveImages;

void move_images_deinit(MoveImages *images);
/* Returns the image with that path, or NULL. `images` may be NULL. */
MoveImage *move_images_find(const MoveImages *images, const char *path);
