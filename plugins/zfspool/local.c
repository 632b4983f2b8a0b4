/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the devices and mounts of local ZFS volumes. We ask each device for its volume name, because udev creates the
 * links in /dev/zvol late, and an old link may lead to another volume.
 */
#include "zfspool/local.h"

#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <sys/ioctl.h>

#include "base/clock.h"
#include "base/try.h"
#include "common/open-files.h"

#define GET_VOLUME_NAME _IOR(0x12, 125, char[ZFS_NAME_MAX])
#define LINK_USEC (20 * USEC_PER_SEC)
#define BUSY_USEC (3 * USEC_PER_SEC)

static int run(Zfs *z, const char *const *argv, char **ret, STORAGED_ERR)
{
        (void) z;
        return zfs_exec(argv, ret, err);
}

static int read_file(Zfs *z, const char *path, char **ret, STORAGED_ERR)
{
        AUTO(fclosep) FILE *f = fopen(ZFS_WORD("%s%s", z->host->root, path), "re");
        size_t size = 0;

        if (f ? getdelim(ret, &size, '\0', f) > 0 : errno == ENOENT)
                return 0;
        return error_set(err, -EIO, MSG(CANNOT_READ, "can't read %s: %m"), path);
}

/* --- finding a volume's block device, and checking whether it is in use */

/* Returns 1 if the device at `path` is the volume `full`, 0 if not, or a negative errno. */
static int is_device_of(const char *path, const char *full)
{
        AUTO(closep) int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        char name[ZFS_NAME_MAX + 1] = "";

        if (fd < 0 || ioctl(fd, GET_VOLUME_NAME, name) < 0)
                return errno == ENOENT || errno == ENXIO ? 0 : -errno;
        return str_eq(name, full);
}

/* Finds a volume's device. Returns 1 and its path in `ret`, or 0 if the volume has no device. */
static int find_device(const char *full, char ret[static PATH_MAX])
{
        AUTO(globfree) glob_t found = { 0 };
        int r = 0;

        if (realpath(ZFS_WORD("/dev/zvol/%s", full), ret) && is_device_of(ret, full) > 0)
                return 1;
        if (glob("/sys/block/zd*", 0, NULL, &found) == GLOB_NOSPACE)
                return -ENOMEM;
        for (size_t i = 0; r == 0 && i < found.gl_pathc; i++) {
                (void) snprintf(ret, PATH_MAX, "/dev%s", strrchr(found.gl_pathv[i], '/'));
                r = TRY(is_device_of(ret, full));
        }
        return r;
}

static int refuse_used(const char *full, STORAGED_ERR)
{
        return error_set(err, -EBUSY, MSG(OPEN_MOUNTED_NODE, "%s is open or mounted on this node: stop what uses it"),
                         full);
}

static int check_device(const char *path, const char *full, STORAGED_ERR)
{
        AUTO(open_files_deinit) OpenFiles files = { 0 };
        AUTO(closep) int fd = open(path, O_RDONLY | O_EXCL | O_CLOEXEC);
        int r = TRY(open_files_read(&files, err));

        return fd < 0 || open_files_has_disk(&files, path) ? refuse_used(full, err) : r;
}

int local_check_unused(const char *full, STORAGED_ERR)
{
        uint64_t end = now_usec() + BUSY_USEC;
        char path[PATH_MAX];
        int r = find_device(full, path);

        if (r <= 0)
                return r < 0 ? error_set(err, r, MSG(CANNOT_OPEN, "can't open %s: %s"), full, strerror(-r)) : 0;
        do /* retry, because udev may have the device open for a moment */
                r = check_device(path, full, err);
        while (r == -EBUSY && zfs_pause(end));
        return r;
}

static int wait_for_link(const char *path, const char *full, STORAGED_ERR)
{
        uint64_t end = now_usec() + LINK_USEC;

        while (is_device_of(path, full) <= 0)
                if (!zfs_pause(end))
                        return error_set(err, -ENODEV,
                                         MSG(HAS_NOT_APPEARED,
                                             "%s has not appeared: check udev, and the volume's volmode and keystatus"),
                                         path);
        return 0;
}

/* --- finding and mounting ZFS file systems */

const char *local_get_mountpoint(Local *l)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) char *text = NULL;

        if (l->knows_mountpoint || ZFS_READ(&l->zfs, &text, &ignored, "list", "-Ho", "mountpoint", l->zfs.dataset) < 0)
                return l->mountpoint;
        text[strcspn(text, "\n")] = '\0';
        if (text[0] == '/') /* not "none" or "legacy" */
                (void) snprintf(l->mountpoint, sizeof(l->mountpoint), "%s", text[1] ? text : "");
        return l->mountpoint;
}

static int mount_at(Zfs *z, const char *path, const char *full, STORAGED_ERR)
{
        AUTO(freep) char *text = NULL;
        int r = TRY(ZFS_READ(z, &text, err, "list", "-Ho", "mountpoint,mounted", full));

        if (str_eq(text, ZFS_WORD("%s\tyes\n", path)))
                return r;
        text[strcspn(text, "\t")] = '\0';
        if (!str_eq(text, path))
                return error_set(
                        err, -EINVAL,
                        MSG(MOUNT_POINT, "the mount point of %s is %s, not %s: correct the storage's 'mountpoint'"),
                        full, text, path);
        return ZFS_RUN(z, err, "mount", full);
}

/*
 * Returns true if the file system is mounted anywhere, even in a container. Only then does the kernel have statistics
 * for it.
 */
static bool is_mounted(const Zfs *z, const Dataset *d)
{
        return d->id == 0 || access(ZFS_WORD(ZFS_KSTAT "%s/objset-0x%" PRIx64, z->pool, d->id), F_OK) == 0 ||
               errno != ENOENT;
}

static int unmount(Zfs *z, const Dataset *d, STORAGED_ERR)
{
        int r;

        if (!is_mounted(z, d))
                return 0;
        r = ZFS_RUN(z, err, "unmount", d->full);
        if (!is_mounted(z, d))
                return 0;
        if (r == 0)
                (void) ZFS_RUN(z, err, "mount", d->full); /* if this fails, the next activation mounts */
        return refuse_used(d->full, err);
}

/* --- the ZfsAccess callbacks, which handle both disks and file systems */

static int attach(Zfs *z, const char *name, bool is_filesystem, char ret[static PATH_MAX], STORAGED_ERR)
{
        (void) snprintf(ret, PATH_MAX, "%s/%s", is_filesystem ? local_get_mountpoint((Local *) z) : z->device_dir,
                        name);
        return is_filesystem ? mount_at(z, ret, ZFS_FULL(z, name), err) : wait_for_link(ret, ZFS_FULL(z, name), err);
}

static int publish(Zfs *z, const char *name, bool is_filesystem, int state, STORAGED_ERR)
{
        char path[PATH_MAX];

        (void) state;
        return attach(z, name, is_filesystem, path, err);
}

static int withdraw(Zfs *z, const Dataset *d, STORAGED_ERR)
{
        int r = TRY(d->is_filesystem ? unmount(z, d, err) : local_check_unused(d->full, err));

        /* Remove the mount point, because ZFS does so only if ZFS itself has unmounted the file system. */
        if (r == 0 && d->is_filesystem)
                (void) rmdir(ZFS_WORD("%s/%s", local_get_mountpoint((Local *) z), d->name));
        return r;
}

const ZfsAccess local_access = {
        .run = run, .read_file = read_file, .publish = publish, .withdraw = withdraw, .attach = attach
};
