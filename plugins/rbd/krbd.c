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

#include "common-ceph/ceph-blocklist.h"
#include "common-ceph/ceph-kernel.h"
#include "common-ceph/ceph-mon.h"
#include "common/sysfs.h"

#define BUS "/sys/bus/rbd"
#define CONNECT_S 30 /* the kernel tries one monitor at a time, each for 3 s or more */
#define CONFIG_OPTIONS_MAX 512
#define UNMAP_TRIES 30
#define UNMAP_PAUSE_USEC 100000

/* --- which device */

/* "" if it can't be read. */
static const char *read_attribute(const char *device, const char *name, char ret[static 512])
{
        char path[512];

        (void) snprintf(path, sizeof(path), BUS "/devices/%s/%s", device, name);
        return sysfs_text(AT_FDCWD, path, ret, 512) > 0 ? ret : "";
}

static bool attribute_is(const char *device, const char *name, const char *expected)
{
        char text[512];

        return str_eq(read_attribute(device, name, text), expected);
}

static bool is_of_store(const RbdStore *s, const char *device)
{
        return attribute_is(device, "pool", s->pool) && attribute_is(device, "pool_ns", s->namespace ?: "");
}

static bool is_device_read_only(const char *device)
{
        char path[64], text[8];

        (void) snprintf(path, sizeof(path), "/sys/block/rbd%s/ro", device);
        return sysfs_text(AT_FDCWD, path, text, sizeof(text)) > 0 && str_eq(text, "1");
}

static int find_fsid(RbdStore *s, char ret[static 40], STORAGED_ERR)
{
        int r = rados_cluster_fsid(s->cluster.rados, ret, 40);

        return r < 0 ? ceph_fail(&s->cluster, r, err, ACTION_MSG(TO_GET_ID_CLUSTER, "get the id of the cluster")) : 0;
}

/* The numbers of all devices of this Ceph cluster. */
static int list_devices(RbdStore *s, StrList *ret, STORAGED_ERR)
{
        DIR *d = opendir(BUS "/devices");
        struct dirent *e;
        char fsid[40];
        int r = find_fsid(s, fsid, err);

        while (r >= 0 && d && (e = readdir(d)))
                if (attribute_is(e->d_name, "cluster_fsid", fsid) && strlist_adds(ret, e->d_name) < 0)
                        r = error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (d)
                (void) closedir(d);
        return r;
}

/* The number of the device as text; "": not mapped. */
static int find_device(RbdStore *s, const char *name, const char *snap, char ret[static 16], STORAGED_ERR)
{
        AUTO(strlist_deinit) StrList all = STRLIST_INIT;
        int r = list_devices(s, &all, err);

        ret[0] = '\0';
        for (size_t i = 0; !ret[0] && i < all.n; i++)
                if (attribute_is(all.items[i], "name", name) && is_of_store(s, all.items[i]) &&
                    attribute_is(all.items[i], "current_snap", snap ?: "-"))
                        (void) snprintf(ret, 16, "%.15s", all.items[i]);
        return r;
}

/* The devices whose client is on the blocklist. If the monitors don't say, there are none. */
static void list_blocklisted(RbdStore *s, StrList *ret)
{
        AUTO(strlist_deinit) StrList all = STRLIST_INIT;
        AUTO_JSON *entries = NULL;
        char address[512];

        if (list_devices(s, &all, NULL) < 0 || all.n == 0 || blocklist_read(&s->cluster, &entries, NULL) < 0)
                return;
        for (size_t i = 0; i < all.n; i++)
                if (json_get(entries, read_attribute(all.items[i], "client_addr", address)))
                        (void) strlist_adds(ret, all.items[i]);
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
        return n < 0 || (size_t) n >= size
                       ? error_set(err, -ENAMETOOLONG, MSG(PATH_VOLUME_TOO_LONG, "the path of volume %s is too long"),
                                   name)
                       : 0;
}

/* --- mapping */

static int krbd_load(RbdStore *s, STORAGED_ERR)
{
        int r;

        ceph_watch_pause(&s->cluster.watch); /* on a node that is booting, this can be slow */
        r = ceph_kernel_load(&s->cluster, "rbd", err);
        ceph_watch_resume(&s->cluster.watch);
        return r;
}

int krbd_check(RbdStore *s, STORAGED_ERR)
{
        AUTO(strlist_deinit) StrList dead = STRLIST_INIT;
        char name[512];

        list_blocklisted(s, &dead);
        for (size_t i = 0; i < dead.n; i++)
                if (is_of_store(s, dead.items[i]))
                        return error_set(err, -ESHUTDOWN,
                                         MSG(CEPH_BLOCKLISTED_KERNEL_CLIENT,
                                             "Ceph has blocklisted the kernel's client of '%s': "
                                             "stop its guest, and activate the volume again"),
                                         read_attribute(dead.items[i], "name", name));
        return krbd_load(s, err);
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
                       ? error_set(err, -errno, MSG(CANNOT_CREATE_LINK_TO, "can't create the link %s to %s: %s"), path,
                                   target, strerror(errno))
                       : 0;
}

/* What `rbd map` would pass on from the configuration of the client, the pool and the image, each after a comma. */
static int add_site_options(rbd_image_t image, StrBuf *to)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;
        rbd_config_option_t all[CONFIG_OPTIONS_MAX];
        int n = CONFIG_OPTIONS_MAX, r = rbd_config_image_list(image, all, &n);

        if (r < 0)
                return r;
        for (int i = 0; i < n; i++)
                if (str_eq(all[i].name, "rbd_default_map_options"))
                        r = strlist_split(&words, all[i].value, ", \t\n");
        rbd_config_image_list_cleanup(all, n);
        /* The kernel does not know udev and noudev, and an exclusive mapping can't migrate. */
        for (size_t i = 0; i < words.n; i++)
                if (!str_ends_with(words.items[i], "udev") && !str_eq(words.items[i], "exclusive"))
                        strbuf_addf(to, ",%s", words.items[i]);
        return r < 0 ? r : strbuf_error(to);
}

static int map(RbdStore *s, rbd_image_t image, const char *name, const char *snap, const char *more, STORAGED_ERR)
{
        AUTO(strbuf_deinit) StrBuf command = STRBUF_INIT, login = STRBUF_INIT, site = STRBUF_INIT;
        const char *mode = "";
        int r = add_site_options(image, &site);

        if (r < 0)
                return image_fail(s, r, "read the settings of", name, err);
        r = krbd_load(s, err) ?: ceph_kernel_give_key(&s->cluster, &login, err);
        if (r >= 0)
                r = ceph_kernel_monitors(&s->cluster, site.data ?: "", &command, &mode, err);
        if (r < 0)
                return r;
        strbuf_addf(&command, " %s%s,mount_timeout=%d%s%s%s%s %s %s %s", login.data ?: "", site.data ?: "", CONNECT_S,
                    mode, more, s->namespace ? ",_pool_ns=" : "", s->namespace ?: "", s->pool, name, snap ?: "-");
        r = strbuf_error(&login) ?: strbuf_error(&command) ?: bus_write(s, "add", command.data);
        if (r == -ENXIO)
                return error_set(err, -EOPNOTSUPP,
                                 "storage '%s': " MSG(KERNEL_LACKS_FEATURE,
                                                      "the kernel lacks a feature of '%s', such as journaling: see "
                                                      "`rbd info`, and disable it or set krbd 0"),
                                 s->cluster.storage, name);
        return r < 0 ? image_fail(s, r, "map", name, err) : 0;
}

/* A read-only mapping does not watch its image, which may have been enlarged, or replaced by one of the same name. */
static bool catch_up(const char *device, rbd_image_t image)
{
        AUTO(closep) int fd = -EBADF;
        char id[128] = "", path[64];

        if (rbd_get_id(image, id, sizeof(id)) >= 0 && !attribute_is(device, "image_id", id))
                return false;
        if (!is_device_read_only(device))
                return true;
        (void) snprintf(path, sizeof(path), BUS "/devices/%s/refresh", device);
        fd = open(path, O_WRONLY | O_CLOEXEC);
        return fd >= 0 && write(fd, "1", 1) == 1;
}

int krbd_map(RbdStore *s, rbd_image_t image, const char *name, const char *snap, bool is_read_only, bool is_for_windows,
             STORAGED_ERR)
{
        AUTO(strlist_deinit) StrList dead = STRLIST_INIT;
        char device[16], path[512], mode[16], bounced[32];
        int r = find_device(s, name, snap, device, err);

        CEPH_WATCH(&s->cluster.watch, CONNECT_S * 1000 + CEPH_SHORT_MS, "map '%s'", name);
        list_blocklisted(s, &dead);
        if (r >= 0 && device[0] &&
            (strlist_has(&dead, device) || (!is_read_only && is_device_read_only(device)) ||
             !catch_up(device, image))) {
                r = krbd_unmap(s, name, snap, err);
                device[0] = '\0';
        }
        if (r >= 0 && !device[0]) {
                /* Otherwise the new device would share the blocklisted client. */
                (void) snprintf(mode, sizeof(mode), "%s%s", is_read_only ? ",ro" : "", dead.n > 0 ? ",noshare" : "");
                (void) snprintf(bounced, sizeof(bounced), "%s,rxbounce", mode);
                r = is_for_windows ? map(s, image, name, snap, bounced, err) : -EINVAL;
                if (r == -EINVAL) /* kernels before 5.17 don't support rxbounce */
                        r = map(s, image, name, snap, mode, err);
                if (r >= 0)
                        r = find_device(s, name, snap, device, err);
        }
        if (r >= 0 && !device[0])
                return error_set(err, -EIO,
                                 "storage '%s': " MSG(KERNEL_MAPPED_BUT_NO_DEVICE,
                                                      "the kernel mapped '%s', but there is no device for it"),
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
        /* udev opens a device for a moment when it appears, and when a writer has closed it. */
        for (unsigned i = 0; r == -EBUSY && i < UNMAP_TRIES; i++) {
                (void) usleep(UNMAP_PAUSE_USEC);
                ceph_watch_again(&s->cluster.watch);
                r = bus_write(s, "remove", device);
        }
        if (r == -EBUSY)
                return error_set(err, r,
                                 "storage '%s': " MSG(CANNOT_UNMAP_DEV_RBD,
                                                      "can't unmap /dev/rbd%s ('%s'): it is in use on this node"),
                                 s->cluster.storage, device, name);
        if (r < 0 && r != -ENOENT)
                return image_fail(s, r, "unmap", name, err);
        r = krbd_path(s, name, snap, path, sizeof(path), err);
        if (r >= 0)
                (void) unlink(path);
        return r;
}
