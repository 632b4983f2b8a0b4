/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Maps device paths to this node's disks. Only names in /dev and /sys are read, so a dead disk can't block the lookup.
 */
#include "modules/guest/host-disk.h"

#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/macro.h"
#include "base/str.h"

static const char *last_part(const char *absolute)
{
        return strrchr(absolute, '/') + 1;
}

void host_disk_find(const char *root, const char *path, char **name)
{
        AUTO(freep) char *link = NULL, *partition = NULL, *slaves = NULL, *device = NULL, *disk = NULL;
        AUTO(globfree) glob_t below = { 0 };

        if (!str_skip(path, "/dev/"))
                return;
        link = xasprintf("%s%s", root, path);
        device = realpath(link, NULL);
        if (!device)
                return;
        partition = xasprintf("%s/sys/class/block/%s/partition", root, last_part(device));
        slaves = xasprintf("%s/sys/block/%s/slaves/*", root, last_part(device));
        disk = realpath(partition, NULL);
        if (disk) { /* a partition: cut a path such as …/sdb/sdb1/partition down to its disk */
                *strrchr(disk, '/') = '\0';
                *strrchr(disk, '/') = '\0';
                str_assign(name, last_part(disk));
                return;
        }
        str_assign(name, last_part(glob(slaves, 0, NULL, &below) == 0 ? below.gl_pathv[0] : device));
}

static bool is_built_on(const char *root, const char *device, const char *name)
{
        AUTO(freep) char *slaves = xasprintf("%s/sys/block/%s/slaves/*", root, device);
        AUTO(globfree) glob_t below = { 0 };

        if (str_eq(device, name))
                return true;
        if (glob(slaves, 0, NULL, &below) != 0)
                return false;
        for (size_t i = 0; i < below.gl_pathc; i++)
                if (is_built_on(root, last_part(below.gl_pathv[i]), name))
                        return true;
        return false;
}

bool host_disk_is_built_on(const char *root, const char *path, const char *name)
{
        AUTO(freep) char *link = xasprintf("%s%s", root, path), *device = NULL;

        if (str_skip(path, "/dev/") || str_skip(path, "/run/"))
                device = realpath(link, NULL);
        return device && is_built_on(root, last_part(device), name);
}

/* Returns the first line of a disk's sysfs attribute, or NULL. */
static char *read_attribute(const char *root, const char *disk, const char *name)
{
        AUTO(freep) char *path = xasprintf("%s/sys/class/block/%s/%s", root, disk, name);
        char *text = NULL;

        if (fs_read_file(path, 4096, &text, NULL) >= 0)
                text[strcspn(text, "\n")] = '\0';
        return text;
}

void host_disk_identify(const char *root, const char *path, char **id)
{
        AUTO(freep) char *link = NULL, *device = NULL, *disk = NULL, *uuid = NULL, *part = NULL, *wwid = NULL;

        host_disk_find(root, path, &disk);
        link = xasprintf("%s%s", root, path);
        if (!disk || !(device = realpath(link, NULL)))
                return;
        uuid = read_attribute(root, last_part(device), "dm/uuid");
        if (uuid && !str_skip(uuid, "mpath-")) {
                if (uuid[0])
                        str_assign(id, uuid);
                return;
        }
        part = read_attribute(root, last_part(device), "partition");
        wwid = read_attribute(root, disk, "device/wwid");
        if (!wwid)
                wwid = read_attribute(root, disk, "wwid");
        /*
         * Ignore a WWID of the type t10, which is the vendor's own text, and may be the same for the local disks of all
         * nodes.
         */
        if (wwid && !str_skip(wwid, "t10."))
                *id = xasprintf("%s/%s", wwid, part ?: "0");
}
