/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Only names in /dev and /sys are read, so a dead disk can't block this. */
#include "core/guest/host-disk.h"

#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>

#include "base/macro.h"
#include "base/str.h"

static const char *last_part(const char *absolute)
{
        return strrchr(absolute, '/') + 1;
}

int host_disk_find(const char *root, const char *path, char **name)
{
        AUTO(freep) char *link = NULL, *partition = NULL, *slaves = NULL, *device = NULL, *disk = NULL;
        AUTO(globfree) glob_t below = { 0 };

        if (!str_skip(path, "/dev/"))
                return 0;
        if (str_printf(&link, "%s%s", root, path) < 0)
                return -ENOMEM;
        device = realpath(link, NULL);
        if (!device)
                return 0;
        if (str_printf(&partition, "%s/sys/class/block/%s/partition", root, last_part(device)) < 0 ||
            str_printf(&slaves, "%s/sys/block/%s/slaves/*", root, last_part(device)) < 0)
                return -ENOMEM;
        disk = realpath(partition, NULL);
        if (disk) { /* …/sdb/sdb1/partition */
                *strrchr(disk, '/') = '\0';
                *strrchr(disk, '/') = '\0';
                return str_set(name, last_part(disk));
        }
        return str_set(name, last_part(glob(slaves, 0, NULL, &below) == 0 ? below.gl_pathv[0] : device));
}
