/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Helpers for block devices. The functions are inline, because plugins use them, too. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/ioctl.h>

#include <storaged/cleanup.h>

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
