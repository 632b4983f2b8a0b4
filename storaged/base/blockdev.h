/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Helpers for block devices. The functions are inline, because plugins use them, too. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include <storaged/cleanup.h>

#define BLOCKDEV_ALIGNMENT 4096u

/* Reads up to n bytes from the storage, and not from the page cache. Returns their number, or -errno. */
static inline ssize_t blockdev_read_direct(const char *device, void *buf, size_t n, uint64_t at)
{
        AUTO(closep) int fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC | O_NONBLOCK);
        size_t skip = (size_t) (at % BLOCKDEV_ALIGNMENT), size = roundup(skip + n, BLOCKDEV_ALIGNMENT);
        AUTO(freep) void *window = NULL;
        ssize_t k;

        if (fd < 0)
                return -errno;
        if (posix_memalign(&window, BLOCKDEV_ALIGNMENT, size) != 0)
                return -ENOMEM;
        k = TEMP_FAILURE_RETRY(pread(fd, window, size, (off_t) (at - skip)));
        if (k < 0)
                return -errno;
        n = (size_t) k > skip ? MIN(n, (size_t) k - skip) : 0;
        memcpy(buf, (char *) window + skip, n);
        return (ssize_t) n;
}

/* Sets or clears the device's read-only flag, which the kernel keeps until the device is removed. */
static inline int blockdev_set_read_only(const char *device, bool is_read_only)
{
        AUTO(closep) int fd = open(device, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

        return fd < 0 || ioctl(fd, BLKROSET, &(int) { is_read_only }) < 0 ? -errno : 0;
}

/*
 * Makes a range of the device read as zeroes. With `may_unmap`, the storage may also free its space. The kernel asks
 * for that only if the storage promises zeroes afterwards.
 */
static inline int blockdev_zero(int fd, uint64_t offset, uint64_t bytes, bool may_unmap)
{
        const uint64_t range[] = { offset, bytes };

        if (may_unmap && fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t) offset, (off_t) bytes) == 0)
                return 0;
        return ioctl(fd, BLKZEROOUT, range) < 0 ? -errno : 0;
}
