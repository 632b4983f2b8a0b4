/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The reading end of core/volume/upload-pipe.c. */
#include <stdint.h>

typedef struct UploadSource {
        int fd;
        uint32_t left; /* of the current piece */
} UploadSource;

/* The number of bytes; 0: the file is complete. -EAGAIN: nothing yet. -ECONNABORTED: the sender is gone. */
int upload_source_read(void *source, void *buf, uint32_t size);
