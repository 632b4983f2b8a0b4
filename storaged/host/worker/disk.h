/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The guest's view of an active volume, at any offset. Several threads may read and write at once. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <storaged/error.h>

#define DISK_ALIGNMENT 4096u /* of buffers */

typedef struct Disk {
        const char *path;
        uint64_t size;
        int fd, direct_fd; /* of a raw file or device */
        bool is_device;
        bool is_shared;            /* set before it is opened: QEMU may write to it meanwhile */
        struct nbd_handle *handle; /* of any other image */
        uint64_t run_end;          /* of the hole or the data that was found last */
        bool is_run_hole;
} Disk;

#define DISK_INIT { .fd = -1, .direct_fd = -1 }

/* `path` is borrowed. The header of an image is trusted, so any format but raw must have been created by us. */
int disk_open(Disk *d, const char *path, const char *format, bool is_writable, struct storaged_error *err);
void disk_close(Disk *d);
/* These return 0 or -errno. */
int disk_read(Disk *d, void *buf, size_t n, uint64_t offset);
int disk_write(Disk *d, const void *buf, size_t n, uint64_t offset);
/* `zeroes` is written if there is no faster way. */
int disk_zero(Disk *d, const void *zeroes, size_t n, uint64_t offset);
int disk_flush(Disk *d);
/* Whether the range is known to read as zeroes. For one thread at a time, with growing offsets. */
bool disk_is_hole(Disk *d, size_t n, uint64_t offset);
