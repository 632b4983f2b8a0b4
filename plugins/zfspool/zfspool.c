/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Storage type zfspool: the volumes and file systems below a dataset of this node. It never imports or changes a pool.
 */
#include <inttypes.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common/work.h"
#include "zfspool/send.h"

#define STATUS_MS 2000 /* the time limit for reading the pool's status; less than the daemon's timeout */
#define PATIENCE_MS 60000

static int check_config(const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR)
{
        Zfs z;

        return zfs_init(&z, host, &local_access, config, err);
}

static int start(const struct storaged_host *host, const struct storaged_config *config, void **ret_self, STORAGED_ERR)
{
        AUTO(freep) Local *l = xcalloc(1, sizeof(*l));
        const char *mountpoint = storaged_config_get(config, "mountpoint");

        TRY(zfs_init(&l->zfs, host, &local_access, config, err));
        (void) snprintf(l->zfs.device_dir, sizeof(l->zfs.device_dir), "/dev/zvol/%s", l->zfs.dataset);
        (void) snprintf(l->mountpoint, sizeof(l->mountpoint), "%s%s", mountpoint ? "" : "/",
                        mountpoint ?: l->zfs.dataset);
        l->knows_mountpoint = mountpoint;
        while (str_ends_with(l->mountpoint, "/"))
                *strrchr(l->mountpoint, '/') = '\0';
        *ret_self = TAKE(l);
        return 0;
}

static int activate_storage(void *self, STORAGED_ERR)
{
        Local *l = self;

        l->last = (struct storaged_status) { sizeof(l->last) };
        TRY(zfs_need_active(self, &l->last, err));
        return zfs_sweep(self, err);
}

/*
 * Writes the pool's status to `fd` twice, before and after checking the pool's devices. The reader uses the first copy
 * if that check takes too long.
 */
static int write_status(void *self, int fd)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        struct storaged_status s = { sizeof(s) };

        if (zfs_need_active(self, &s, &why) < 0)
                (void) snprintf(s.reason, sizeof(s.reason), "%.255s", why.text);
        if (write(fd, &s, sizeof(s)) < 0)
                return -errno;
        zfs_check_devices(self, &s);
        return write(fd, &s, sizeof(s)) < 0 ? -errno : 0;
}

/*
 * Reports the pool's status. A busy pool may take seconds to answer, which must not keep guests from starting, so the
 * last figures are reused for up to PATIENCE_MS.
 */
static int status(void *self, struct storaged_status *ret, STORAGED_ERR)
{
        Work w = { write_status, self };
        Local *l = self;

        if (work_run(&w, 1, 1, STATUS_MS) >= 0 && w.out_len >= sizeof(l->last)) {
                bool has_devices = w.out_len >= 2 * sizeof(l->last);
                struct storaged_status s;

                memcpy(&s, w.out + (has_devices ? sizeof(s) : 0), sizeof(s));
                /* Keep the last warning, as a failed device may be why the check of the devices is slow. */
                if (!has_devices && !s.reason[0] && l->last.is_active)
                        memcpy(s.reason, l->last.reason, sizeof(s.reason));
                l->last = s;
                l->slow_since_ms = 0;
        } else if (!l->slow_since_ms) {
                l->slow_since_ms = work_now_ms();
        }
        free(w.out);
        if (l->slow_since_ms && (!l->last.is_active || work_now_ms() > l->slow_since_ms + PATIENCE_MS))
                return error_set(err, -ETIMEDOUT,
                                 MSG(ZFS_POOL_SEE_ZPOOL_STATUS, "ZFS pool '%s' is %s; see `zpool status`"), l->zfs.pool,
                                 "unresponsive");
        *ret = l->last;
        return 0;
}

/*
 * Identifies the dataset by its GUID, because every node may have a dataset of this name. The datasets must be told
 * apart when a node is separated from the cluster.
 */
static int identify(void *self, const struct storaged_identify_spec *spec, struct storaged_identity *ret, STORAGED_ERR)
{
        Zfs *z = self;
        uint64_t guid = 0;

        (void) spec;
        TRY(zfs_need_active(z, &(struct storaged_status) { 0 }, err));
        TRY(zfs_get_number(z, z->dataset, "guid", &guid, err));
        (void) snprintf(ret->kind, sizeof(ret->kind), "zfs-dataset");
        (void) snprintf(ret->id, sizeof(ret->id), "%" PRIu64, guid);
        (void) snprintf(ret->detail, sizeof(ret->detail), "%s", z->dataset);
        return 0;
}

static int try_storage(void *self, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                       struct storaged_identity *ret_identity, STORAGED_ERR)
{
        TRY(zfs_try(self, ret, err));
        return identify(self, spec, ret_identity, err);
}

static int path(void *self, STORAGED_VOL, const char *snap, char *ret, size_t ret_size, STORAGED_ERR)
{
        TRY(zfs_path(self, vol, snap, ret, ret_size, err));
        if (zfs_is_subvol(vol))
                (void) snprintf(ret, ret_size, "%s/%s", local_get_mountpoint(self), vol->name);
        return 0;
}

static int activate_volume(void *self, STORAGED_VOL, const char *snap, uint32_t mode, STORAGED_ERR)
{
        AUTO(datasets_deinit) Datasets family = { 0 };
        int r = TRY(zfs_find(self, vol, snap, &family, err));

        (void) mode;
        return snap ? r : local_access.publish(self, vol->name, zfs_is_subvol(vol), 0, err);
}

/*
 * Deactivates a volume, which only means checking that a disk is unused. Its device or mount is left in place, because
 * ZFS also provides these after a boot without any activation.
 */
static int deactivate_volume(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        const Zfs *z = self;

        return snap || zfs_is_subvol(vol) ? 0 : local_check_unused(ZFS_FULL(z, vol->name), err);
}

static int scan(const struct storaged_host *host, const struct storaged_config *args, storaged_scan_fn fn,
                void *userdata, STORAGED_ERR)
{
        AUTO(freep) char *text = NULL;
        int r = TRY(zfs_exec(ZFS_ARGS("zfs", "list", "-Ho", "name", "-t", "filesystem"), &text, err));

        (void) host, (void) args;
        for (char *rest = text; r == 0 && rest && *rest;) {
                const char *name = strsep(&rest, "\n");

                if (!strstr(name, "/subvol-") && !strstr(name, "/basevol-") && !strstr(name, "/" ZFS_TEMPORARY))
                        r = TRY(fn(userdata, &(struct storaged_pair) { "pool", name }, 1));
        }
        return r;
}

static const struct storaged_property properties[] = {
        { .name = "pool", .flags = STORAGED_PROPERTY_REQUIRED | STORAGED_PROPERTY_FIXED },
        { .name = "blocksize" },
        { .name = "bwlimit" },
        { .name = "content" },
        { .name = "disable" },
        { .name = "mountpoint" },
        { .name = "nodes" },
        { .name = "sparse" },
        { 0 },
};

static const struct storaged_feature_row features[] = {
        ZFS_FEATURES("raw", "raw+size zfs", "zfs"),
        ZFS_TEMPLATE_FEATURES("raw", "raw+size zfs", "zfs"),
        ZFS_FEATURES("subvol", "tar+size zfs", "zfs"),
        ZFS_TEMPLATE_FEATURES("subvol", "tar+size zfs", "zfs"),
        { 0 },
};

static const struct storaged_property no_params[] = { { 0 } };
static const char *const scan_columns[] = { "pool", NULL };
static const struct storaged_scan scan_schema = { no_params, scan_columns };

static const struct storaged_field form[] = {
        { .property = "pool", .scan = "zfspool", .column = "pool" },
        { .property = "storage" },
        { .property = "sparse" },
        { .property = "content" },
        { .property = "nodes" },
        { 0 },
};

static const struct storaged_traits traits = {
        .size = sizeof(traits),
        /* Written zeroes take space, unless the dataset compresses them. */
        .flags = STORAGED_TRAIT_HOST_STREAMS | STORAGED_TRAIT_ZEROES_ALLOCATE | STORAGED_TRAIT_EXPORT_SNAPSHOTS,
        .location = "/dev/zvol/{pool}",
        .source = "pool",
        .health_remedy = MSG(SEE_ZPOOL_STATUS, "see `zpool status`; replace the device, or run `zpool clear`"),
};

static struct storaged_plugin zfspool_plugin = {
        .name = "zfspool",
        .version = "1",
        .summary = "Volumes and datasets of a ZFS pool of this node",
        .sharing = STORAGED_SHARED_NO,
        .contents = STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR,
        .default_contents = STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR,
        .formats = STORAGED_FORMAT_RAW | STORAGED_FORMAT_SUBVOL,
        .properties = properties,
        .features = features,
        .scan_schema = &scan_schema,
        .form = form,
        .traits = &traits,
        .capabilities = STORAGED_CAPABILITIES_FILES " CAP_SYS_ADMIN CAP_SYS_PTRACE",

        .check_config = check_config,
        .scan = scan,
        .start = start,
        .stop = free,
        .try_storage = try_storage,
        .identify = identify,
        .activate_storage = activate_storage,
        .status = status,
        .health = zfs_health,
        .path = path,
        .resize = zfs_resize,
        .activate_volume = activate_volume,
        .deactivate_volume = deactivate_volume,
        .export_stream = send_export,
        .export_difference = send_export_difference,
        .import_stream = send_import,
        ZFS_MEMBERS,
};

STORAGED_REGISTER(zfspool_plugin)
