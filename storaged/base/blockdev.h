/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A helper for block devices. The function is inline, because plugins use it, too. */
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <sys/mount.h>

#include <storaged/cleanup.h>

/* Sets or clears the device's read-only flag, which the kernel keeps until the device is removed. */
static inline int blockdev_set_read_only(const char *device, bool is_read_only)
{
        AUTO(closep) int fd = open(device, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

        return fd < 0 || ioctl(fd, BLKROSET, &(int) { is_read_only }) < 0 ? -errno : 0;
}
