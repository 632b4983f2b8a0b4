/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Maps images by the kernel's interface /sys/bus/rbd, like Ceph's `rbd map`. We always read from sysfs which device
 * belongs to which image, and remember nothing. We also create the link below /dev/rbd-pve, as Proxmox VE's udev rule
 * does, for nodes without that rule.
 */
#include "rbd/krbd.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "common-ceph/ceph-kernel.h"

#define BUS "/sys/bus/rbd"

/* --- which device */

static bool attribute_is(const char *device, const char *name, const char *expected)
{
        char path[512], text[512] = "";
        AUTO(closep) int fd = -EBADF;
        ssize_t n;

        (void) snprintf(path, sizeof(path), BUS "/devices/%s/%s", device, name);
        fd = open(path, O_RDONLY | O_CLOEXEC);
        n = fd < 0 ? -1 : read(fd, text, sizeof(text) - 1);
        if (n < 0)
                return false;
        text[n > 0 && text[n - 1] == '\n' ? n - 1 : n] = '\0';
        return strcmp(text, expected) == 0;
}

static int find_fsid(RbdStore *s, char ret[static 40], STORAGED_ERR)
{
        int r = rados_cluster_fsid(s->cluster.rados, ret, 40);

        return r < 0 ? ceph_fail(&s->cluster, r, err, "get the id of the cluster") : 0;
}

/* The number of the device as text; "": not mapped. */
static int find_device(RbdStore *s, const char *name, const char *snap, char ret[static 16], STORAGED_ERR)
{
        DIR *d = opendir(BUS "/devices");
        struct dirent *e;
        char fsid[40];
        int r = find_fsid(s, fsid, err);

        ret[0] = '\0';
        while (r >= 0 && d && (e = readdir(d)))
                if (e->d_name[0] != '.' && strlen(e->d_name) < 16 && attribute_is(e->d_name, "cluster_fsid", fsid) &&
                    attribute_is(e->d_name, "pool", s->pool) &&
                    attribute_is(e->d_name, "pool_ns", s->namespace ? s->namespace : "") &&
                    attribute_is(e->d_name, "name", name) &&
                    attribute_is(e->d_name, "current_snap", snap ? snap : "-")) {
                        (void) snprintf(ret, 16, "%.15s", e->d_name);
                        break;
                }
        if (d)
                (void) closedir(d);
        return r;
}

int krbd_path(RbdStore *s, const char *name, const char *snap, char *ret, size_t size, STORAGED_ERR)
{
        char fsid[40];
        int r, n;

        r = find_fsid(s, fsid, err);
        if (r < 0)
                return r;
        n = snprintf(ret, size, "/dev/rbd-pve/%s/%s%s%s/%s%s%s", fsid, s->pool, s->namespace ? "/" : "",
                     s->namespace ? s->namespace : "", name, snap ? "@" : "", snap ? snap : "");
        return n < 0 || (size_t) n >= size ? error_set(err, -ENAMETOOLONG, "the path of volume %s is too long", name)
                                           : 0;
}

/* --- mapping */

int krbd_load(RbdStore *s, STORAGED_ERR)
{
        int r;

        ceph_watch_pause(&s->cluster.watch); /* on a node that is booting, this can be slow */
        r = ceph_kernel_load(&s->cluster, "rbd", err);
        ceph_watch_resume(&s->cluster.watch);
        return r;
}

static int bus_write(RbdStore *s, const char *file, const char *text)
{
        char path[64];
        AUTO(closep) int fd = -EBADF;

        (void) s;
        (void) snprintf(path, sizeof(path), BUS "/%s_single_major", file);
        fd = open(path, O_WRONLY | O_CLOEXEC);
        if (fd < 0 && errno == ENOENT) {
                (void) snprintf(path, sizeof(path), BUS "/%s", file);
                fd = open(path, O_WRONLY | O_CLOEXEC);
        }
        return fd < 0 || write(fd, text, strlen(text)) < 0 ? -errno : 0;
}

static int make_link(const char *path, const char *device, STORAGED_ERR)
{
        char dir[512], target[64];

        (void) snprintf(dir, sizeof(dir), "%s", path);
        for (char *p = dir + strlen("/dev/"); (p = strchr(p, '/')); p++) {
                *p = '\0';
                (void) mkdir(dir, 0755); /* the next step fails if this does */
                *p = '/';
        }
        (void) snprintf(target, sizeof(target), "/dev/rbd%s", device);
        (void) unlink(path);
        return symlink(target, path) < 0 && errno != EEXIST
                       ? error_set(err, -errno, "can't create the link %s to %s: %s", path, target, strerror(errno))
                       : 0;
}

static int map(RbdStore *s, const char *name, const char *snap, const char *more, STORAGED_ERR)
{
        char monitors[512], command[2048];
        bool is_v2;
        int r = krbd_load(s, err);

        if (r >= 0)
                r = ceph_kernel_give_key(&s->cluster, err);
        if (r >= 0)
                r = ceph_kernel_monitors(&s->cluster, monitors, sizeof(monitors), &is_v2, err);
        if (r < 0)
                return r;
        (void) snprintf(command, sizeof(command), "%s name=%s,key=client.%s,mount_timeout=3%s%s%s%s %s %s %s", monitors,
                        s->cluster.user, s->cluster.user, is_v2 ? ",ms_mode=prefer-crc" : "", more,
                        s->namespace ? ",_pool_ns=" : "", s->namespace ? s->namespace : "", s->pool, name,
                        snap ? snap : "-");
        ceph_watch_again(&s->cluster.watch); /* the kernel connects anew, and needs its whole mount_timeout */
        r = bus_write(s, "add", command);
        return r < 0 ? image_fail(s, r, "map", name, err) : 0;
}

int krbd_map(RbdStore *s, const char *name, const char *snap, bool is_read_only, bool is_for_windows, STORAGED_ERR)
{
        const char *mode = is_read_only ? ",ro" : "";
        char device[16], path[512], bounced[32];
        int r = find_device(s, name, snap, device, err);

        if (r >= 0 && !device[0]) {
                (void) snprintf(bounced, sizeof(bounced), "%s,rxbounce", mode);
                r = is_for_windows ? map(s, name, snap, bounced, NULL) : -EINVAL;
                if (r < 0) /* kernels before 5.17 don't support rxbounce */
                        r = map(s, name, snap, mode, err);
                if (r >= 0)
                        r = find_device(s, name, snap, device, err);
        }
        if (r >= 0 && !device[0])
                return error_set(err, -EIO, "storage '%s': the kernel mapped '%s', but there is no device for it",
                                 s->cluster.storage, name);
        if (r >= 0)
                r = krbd_path(s, name, snap, path, sizeof(path), err);
        return r < 0 ? r : make_link(path, device, err);
}

int krbd_unmap(RbdStore *s, const char *name, const char *snap, STORAGED_ERR)
{
        char device[16], path[512];
        int r = find_device(s, name, snap, device, err);

        if (r < 0 || !device[0])
                return r;
        r = bus_write(s, "remove", device);
        if (r == -EBUSY)
                return error_set(err, r, "storage '%s': can't unmap /dev/rbd%s ('%s'): it is in use on this node",
                                 s->cluster.storage, device, name);
        if (r < 0 && r != -ENOENT)
                return image_fail(s, r, "unmap", name, err);
        r = krbd_path(s, name, snap, path, sizeof(path), err);
        if (r >= 0)
                (void) unlink(path);
        return r;
}
