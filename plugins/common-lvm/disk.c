/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the WWIDs of the LUNs beneath a block device. A partition has the LUN of its disk, and a device-mapper device
 * such as dm-crypt has the LUNs of its underlying devices. A RAID has no WWID, because its disks may be replaced. A
 * loop device is identified by its backing file, as in LVM's devices file.
 */
#include "common-lvm/disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/alloc.h"
#include "common/scsi-command.h"
#include "wire/json.h"

#define DEPTH_MAX 8
#define DELETED " (deleted)"

static bool read_line(int dir, const char *name, char ret[static WWID_SIZE])
{
        AUTO(closep) int fd = openat(dir, name, O_RDONLY | O_CLOEXEC);
        ssize_t n = fd < 0 ? -1 : read(fd, ret, WWID_SIZE - 1);

        ret[n < 0 ? 0 : n] = '\0';
        ret[strcspn(ret, "\n")] = '\0';
        return n >= 0;
}

/*
 * Reads a disk's WWID from sysfs, in multipath's spelling. A vendor's text (t10.) counts as no WWID, because the kernel
 * and multipath spell it differently.
 */
static void read_wwid(int dir, char ret[static WWID_SIZE])
{
        char text[WWID_SIZE];

        ret[0] = '\0';
        if (read_line(dir, "wwid", text)) { /* NVMe */
                memcpy(ret, text, WWID_SIZE);
        } else if (read_line(dir, "device/wwid", text)) {
                if (str_skip(text, "naa.") || str_skip(text, "eui."))
                        (void) snprintf(ret, WWID_SIZE, "%c%.250s", text[0] == 'n' ? '3' : '2', text + 4);
        } else if (read_line(dir, "loop/backing_file", text)) {
                if (str_ends_with(text, DELETED))
                        text[strlen(text) - strlen(DELETED)] = '\0';
                (void) snprintf(ret, WWID_SIZE, "file:%.250s", text);
        }
}

static void add_lun(StrList *luns, const char *wwid)
{
        if (!json_is_utf8(wwid, strlen(wwid))) /* a JSON record could not store this WWID */
                wwid = "";
        if (!strlist_has(luns, wwid))
                strlist_append(luns, wwid);
}

static int walk(int parent, const char *name, unsigned depth, StrList *luns)
{
        AUTO(closep) int dir = depth < DEPTH_MAX ? openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -EBADF;
        struct dirent **slaves = NULL;
        char text[WWID_SIZE];
        int n, r = 0;

        if (dir < 0) {
                add_lun(luns, "");
                return 0;
        }
        if (!read_line(dir, "dm/uuid", text)) {
                if (faccessat(dir, "partition", F_OK, 0) == 0)
                        return walk(dir, "..", depth + 1, luns);
                read_wwid(dir, text);
                add_lun(luns, text);
                return 0;
        }
        if (str_skip(text, "mpath-")) {
                add_lun(luns, str_skip(text, "mpath-"));
                return 0;
        }
        n = scandirat(dir, "slaves", &slaves, NULL, NULL);
        for (int i = 0; i < n; i++) {
                (void) snprintf(text, sizeof(text), "slaves/%.200s", slaves[i]->d_name);
                if (r >= 0 && slaves[i]->d_name[0] != '.')
                        r = walk(dir, text, depth + 1, luns);
                free(slaves[i]);
        }
        free(slaves);
        return r;
}

int disk_list_luns(dev_t device, StrList *luns)
{
        char path[64];

        (void) snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", major(device), minor(device));
        return walk(AT_FDCWD, path, 0, luns);
}

void disk_get_lun(const char *device, char ret[static WWID_SIZE])
{
        AUTO(strlist_deinit) StrList luns = STRLIST_INIT;
        struct stat st;

        ret[0] = '\0';
        if (stat(device, &st) < 0 || !S_ISBLK(st.st_mode))
                return;
        if (disk_list_luns(st.st_rdev, &luns) == 0 && luns.n == 1)
                (void) snprintf(ret, WWID_SIZE, "%s", luns.items[0]);
}

bool disk_is_called(const char *device, const char *lun, const char *name)
{
        struct stat a, b;

        if (lun[0] && (str_eq(lun, name) || wwid_is_same(lun, name)))
                return true;
        return name[0] == '/' && stat(name, &a) == 0 && stat(device, &b) == 0 && S_ISBLK(a.st_mode) &&
               a.st_rdev == b.st_rdev;
}

bool disk_is_write_protected(const char *device)
{
        AUTO(closep) int fd = open(device, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        int is_read_only = 0;

        return fd >= 0 && ((ioctl(fd, BLKROGET, &is_read_only) == 0 && is_read_only) || scsi_is_write_protected(fd));
}

int disk_rewrite_sector(const char *device, uint64_t offset)
{
        AUTO(closep) int fd = open(device, O_RDWR | O_DIRECT | O_CLOEXEC);
        AUTO(freep) void *sector = NULL;
        int size = 0;

        if (fd < 0 || ioctl(fd, BLKSSZGET, &size) < 0)
                return -errno;
        sector = aligned_alloc((size_t) size, (size_t) size);
        offset -= offset % (uint64_t) size;
        if (!sector || pread(fd, sector, (size_t) size, (off_t) offset) != size)
                return -EIO;
        return pwrite(fd, sector, (size_t) size, (off_t) offset) < 0 ? -errno : 0;
}
