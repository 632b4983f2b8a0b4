/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads, in a worker, the upload data that the daemon sends through a pipe (core/volume/upload-pipe.c). */
#include <stdint.h>

typedef struct UploadSource {
        int fd;
        uint32_t left; /* the unread bytes of the current piece */
} UploadSource;

/*
 * Reads from the upload. Returns the number of bytes, 0 if the file is complete, -EAGAIN if no data has come yet, or
 * -ECONNABORTED if the sender is gone.
 */
int upload_source_read(void *source, void *buf, uint32_t size);
