/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The kernel shows the open count of a map, but not that of a SCSI disk, so we search /proc. We read only the links
 * there: stat() on an open file of a dead NFS server would hang. Readers don't count, because multipathd keeps every
 * path open and udev probes them at any time.
 */
#include "multipath/writers.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <storaged/cleanup.h>

#include "base/str.h"

DEFINE_CLEANUP(DIR *, closedir)

static bool is_on_disk(const char *path, const char *disk)
{
        const char *name = str_skip(path, "/dev/"), *partition = name ? str_skip(name, disk) : NULL;

        return partition && partition[strspn(partition, "0123456789")] == '\0';
}

static bool is_writer(int pid, const char *disk)
{
        AUTO(closedirp) DIR *fds = NULL;
        char path[64];

        (void) snprintf(path, sizeof(path), "/proc/%d/fd", pid);
        fds = opendir(path); /* fails if the process has ended */
        for (const struct dirent *e; fds && (e = readdir(fds));) {
                ssize_t n = readlinkat(dirfd(fds), e->d_name, path, sizeof(path) - 1);
                struct stat link; /* its permissions are the mode in which the file was opened */

                path[n > 0 ? n : 0] = '\0';
                if (is_on_disk(path, disk) && fstatat(dirfd(fds), e->d_name, &link, AT_SYMLINK_NOFOLLOW) == 0 &&
                    (link.st_mode & S_IWUSR))
                        return true;
        }
        return false;
}

int writers_find(const char *disk)
{
        AUTO(closedirp) DIR *proc = opendir("/proc");

        if (!proc)
                return -errno;
        for (const struct dirent *e; (e = readdir(proc));) {
                int pid = (int) strtol(e->d_name, NULL, 10);

                if (pid > 0 && is_writer(pid, disk))
                        return pid;
        }
        return 0;
}
