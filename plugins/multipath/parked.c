/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles paths that are down while their LUN is resized. Such a path can't read the new size, and the kernel refuses a
 * map that is larger than one of its paths.
 *
 * So a resize "parks" the path: it removes the path from multipathd, and creates a file that is named after the device.
 * When the path answers again, it is rescanned and added to multipathd again.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/str.h"
#include "base/try.h"
#include "common/sysfs.h"
#include "common/work.h"
#include "multipath/actions.h"
#include "multipath/daemon.h"
#include "multipath/scsi.h"
#include "wire/json-rows.h"
#include "wire/parked-paths.h"

#define DEADLINE_MS 15000

static int tell_multipathd(const char *verb, const char *dev, struct storaged_error *err)
{
        char command[64];

        (void) snprintf(command, sizeof(command), "%s path %.31s", verb, dev);
        return daemon_tell(command, DEADLINE_MS, err);
}

static void locate_note(const Act *a, const char *dev, char ret[static PATH_MAX])
{
        (void) snprintf(ret, PATH_MAX, "%s" PARKED_PATHS_DIR "/%.31s", a->host->root, dev);
}

int act_park_path(Act *a, const char *dev)
{
        char path[PATH_MAX];

        locate_note(a, "", path);
        (void) mkdir(path, 0700); /* if this fails, creating the file below fails, too */
        locate_note(a, dev, path);
        if (mknod(path, S_IFREG | 0600, 0) < 0 && errno != EEXIST)
                return error_set(a->err, -errno, "node %s: " MSG(CANT_WRITE, "cannot write %s: %s"), a->host->node,
                                 path, strerror(errno));
        return tell_multipathd("del", dev, a->err);
}

/*
 * Adds a path to multipathd again that was removed (parked) because it was down during a resize. Returns 1 if the path
 * needs no more attention, and 0 if it is still down.
 *
 * The path is rescanned first, because multipathd refuses one whose size differs from the map's. If the kernel has
 * removed the device and found it again, multipathd adds it without our help.
 */
static int restore_path(Act *a, const LiveDisk *disk, json_object *inventory)
{
        char rescan[96];

        (void) snprintf(rescan, sizeof(rescan), "/sys/block/%.31s/device/rescan", disk->dev);
        if (access(rescan, F_OK) < 0)
                return 1;
        if (disk->result < 0)
                return 0;
        JSON_EACH (lun, json_get(inventory, "luns"))
                if (json_find_row(json_get(lun, "paths"), "dev", disk->dev) &&
                    scsi_is_other(disk, act_text(lun, "wwid")))
                        return error_set(a->err, -ESTALE,
                                         "node %s: " MSG(PATH_LEADS_LUN,
                                                         "path %s leads to LUN %s, not to %s; run pvesm lun scan"),
                                         a->host->node, disk->dev, disk->wwid, act_text(lun, "wwid"));
        TRY(work_write(rescan, "1", DEADLINE_MS, a->err));
        TRY(tell_multipathd("add", disk->dev, a->err));
        return 1;
}

static int add_name(void *names, int dir, const char *name, uint64_t inode)
{
        (void) dir, (void) inode;
        strlist_append(names, name);
        return 0;
}

int act_restore_paths(Act *a)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) LiveDisk *disks = NULL;
        AUTO_JSON *inventory = NULL;
        char path[PATH_MAX];
        int result = 0;

        locate_note(a, "", path);
        /* Ignore a failure, because the daemon repeats this action for as long as the directory exists. */
        (void) sysfs_each(AT_FDCWD, path, add_name, &names);
        disks = xcalloc(names.n + 1, sizeof(*disks));
        for (size_t i = 0; i < names.n; i++)
                (void) snprintf(disks[i].dev, sizeof(disks[i].dev), "%.31s", names.items[i]);
        scsi_ask(disks, names.n);
        for (const LiveDisk *disk = disks; disk < disks + names.n; disk++) {
                int r = disk->result >= 0 && !inventory ? act_collect(a, "all", false, &inventory) : 0;

                if (r >= 0)
                        r = restore_path(a, disk, inventory);
                if (r < 0)
                        result = r;
                locate_note(a, disk->dev, path);
                if (r > 0)
                        (void) unlink(path);
        }
        locate_note(a, "", path);
        (void) rmdir(path); /* succeeds only if no path is left to restore */
        return result;
}
