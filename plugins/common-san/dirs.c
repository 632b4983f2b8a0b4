/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-san/dirs.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/str.h"
#include "common/sysfs.h"

int dirs_make(const char *path, mode_t mode)
{
        for (size_t n = 0; path[n];) {
                AUTO(freep) char *part = NULL;

                n += 1 + strcspn(path + n + 1, "/");
                part = xstrndup(path, n);
                if (mkdir(part, mode) == 0 ? chmod(part, mode) < 0 : errno != EEXIST)
                        return -errno;
        }
        return 0;
}

static int remove_entry(void *userdata, int dir, const char *name, uint64_t inode)
{
        (void) userdata, (void) inode;
        (void) unlinkat(dir, name, 0);
        return 0;
}

void dirs_remove(const char *path)
{
        (void) sysfs_each(AT_FDCWD, path, remove_entry, NULL);
        (void) rmdir(path);
}
