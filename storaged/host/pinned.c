/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps programs and plugins open. After an upgrade has unlinked such a file, it can still be run or loaded through
 * /proc/self/fd.
 */
#include "host/pinned.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include <storaged/cleanup.h>

#define PINNED_FD_MIN 10

int pinned_open(const char *path)
{
        AUTO(closep) int fd = open(path, O_PATH | O_CLOEXEC);
        int r;

        if (fd < 0)
                return -errno;
        r = fcntl(fd, F_DUPFD_CLOEXEC, PINNED_FD_MIN);
        return r < 0 ? -errno : r;
}

const char *pinned_get_path(int fd, const char *path, char buf[static PINNED_PATH_MAX])
{
        struct stat pinned, named;

        if (fd < 0 || fstat(fd, &pinned) < 0)
                return path;
        if (stat(path, &named) == 0 && named.st_dev == pinned.st_dev && named.st_ino == pinned.st_ino)
                return path;
        (void) snprintf(buf, PINNED_PATH_MAX, "/proc/self/fd/%d", fd);
        return buf;
}
