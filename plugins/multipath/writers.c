/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the processes that write to a disk. It searches /proc, because the kernel shows the open count of a multipath
 * map, but not of a SCSI disk. Readers are ignored, because multipathd keeps every path open and udev probes the paths
 * at any time.
 */
#include "multipath/writers.h"

#include <string.h>

#include "base/procfs.h"
#include "base/str.h"

static bool is_on_disk(const char *path, const char *disk)
{
        const char *name = str_skip(path, "/dev/"), *partition = name ? str_skip(name, disk) : NULL;

        return partition && partition[strspn(partition, "0123456789")] == '\0';
}

static int find_writer(void *disk, const OpenFile *f)
{
        return is_on_disk(f->path, disk) && open_file_is_written(f) ? f->pid : 0;
}

int writers_find(const char *disk)
{
        return procfs_each_file(find_writer, (void *) disk);
}
