/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lvm/discard.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "common/sysfs.h"

/* Reads a number from the device's sysfs directory. Returns 0 if the device has no such attribute. */
static uint64_t read_attribute(dev_t device, const char *name)
{
        char path[128];

        (void) snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/%s", major(device), minor(device), name);
        return sysfs_number(AT_FDCWD, path, 0);
}

bool discard_is_supported(const char *device)
{
        struct stat st;

        if (stat(device, &st) < 0)
                return false;
        if (read_attribute(st.st_rdev, "partition") > 0) /* a partition uses the queue of its disk */
                return read_attribute(st.st_rdev, "../queue/discard_max_bytes") > 0;
        return read_attribute(st.st_rdev, "queue/discard_max_bytes") > 0;
}

void discard_init(Discard *d, int fd, uint64_t offset, uint64_t bytes)
{
        struct stat st;

        *d = (Discard) { .fd = fd, .done = offset, .bytes = bytes, .is_supported = true };
        if (fstat(fd, &st) < 0)
                return;
        d->unit = read_attribute(st.st_rdev, "queue/discard_granularity");
        d->alignment = read_attribute(st.st_rdev, "discard_alignment");
}

/*
 * Rounds `end` down to the array's discard granularity (d->unit). An array ignores a discard of part of a unit, so a
 * unit that is split between two requests would never be freed.
 */
static uint64_t round_to_unit(const Discard *d, uint64_t end)
{
        if (end == d->bytes || d->unit == 0)
                return end;
        if (end < d->alignment)
                return 0;
        return end - (end - d->alignment) % d->unit;
}

int discard_up_to(Discard *d, uint64_t end)
{
        end = round_to_unit(d, end);
        if (!d->is_supported || end <= d->done)
                return 0;
        if (ioctl(d->fd, BLKDISCARD, (uint64_t[2]) { d->done, end - d->done }) == 0) {
                d->done = end;
                return 0;
        }
        if (errno != EOPNOTSUPP)
                return -errno;
        d->is_supported = false;
        return 0;
}
