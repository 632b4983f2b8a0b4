/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An example plugin, whose volumes are files in one directory. It shows how to use the plugin contract, together with
 * docs/dev/plugin-guide.md, and is built and tested like every other plugin. Begin to read at the end of this
 * file.
 *
 * All state is in the directory, so nothing must be restored after a worker was killed. A volume is a file with the
 * volume's name, and listing means reading the directory. A snapshot is a file `.NAME@SNAPSHOT`; names of volumes never
 * begin with a dot. A protected volume is a file without write permission. Invariant: a file with a volume's name is a
 * complete volume. New files are created without a name (O_TMPFILE) and get it when they are complete; the kernel
 * removes files that never got one. Renaming is a single rename().
 */
#include "example/example.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/statvfs.h>

/* --- lifecycle */

/* Checks a configuration before the storage exists: there is no `self`, and nothing is changed. */
static int example_check_config(const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR)
{
        const char *path = storaged_config_get(config, "path");

        (void) host;
        if (!path || path[0] != '/' || path[strspn(path, "/")] == '\0')
                return error_set_param(err, -EINVAL, "path", "path must be an absolute path below /, not '%s'",
                                       path ? path : "");
        return 0;
}

/* Doesn't access the storage. The daemon may start a worker only to compute a path, while the storage is down. */
static int example_start(const struct storaged_host *host, const struct storaged_config *config, void **ret_self,
                         STORAGED_ERR)
{
        const char *path = storaged_config_get(config, "path"), *max = storaged_config_get(config, "max-volumes");
        AUTO(freep) struct example *e = calloc(1, sizeof(*e));

        if (!path)
                return error_set_param(err, -EINVAL, "path", "storage %s has no path", config->storage);
        if (!e)
                return -ENOMEM;
        e->host = host;
        e->max_volumes =
                max ? strtoul(max, NULL, 10) : 0; /* only digits: the host has checked it against our declaration */
        e->path = strdup(path);
        if (!e->path)
                return -ENOMEM;
        *ret_self = TAKE(e);
        return 0;
}

static void example_stop(void *self)
{
        struct example *e = self;

        free(e->path);
        free(e);
}

/* --- the storage */

/* Idempotent: after a crash or in a second call it only does what is missing. */
static int example_activate_storage(void *self, STORAGED_ERR)
{
        const struct example *e = self;
        AUTO(closep) int dir = -EBADF;
        int r;

        if (mkdir(e->path, 0755) < 0 && errno != EEXIST)
                return error_errno(err, -errno, "create the storage's directory", e->path);
        r = open_dir(e, &dir, err);
        if (r < 0)
                return r;
        if (unlinkat(dir, EXAMPLE_REPLACEMENT, 0) == 0) /* left by an interrupted rollback; the volume is unchanged */
                e->host->log(e->host->handle, STORAGED_LOG_INFO, "removed leftovers of an interrupted rollback in %s",
                             e->path);
        return 0;
}

/* An unusable storage is a valid result, not an error. */
static int example_status(void *self, struct storaged_status *ret, STORAGED_ERR)
{
        const struct example *e = self;
        struct statvfs v;

        (void) err;
        if (statvfs(e->path, &v) < 0) {
                (void) snprintf(ret->reason, sizeof(ret->reason), "%s: %s", e->path, strerror(errno));
                return 0;
        }
        ret->is_active = true;
        ret->total_bytes = (uint64_t) v.f_blocks * v.f_frsize;
        ret->avail_bytes = (uint64_t) v.f_bavail * v.f_frsize;
        ret->used_bytes = ((uint64_t) v.f_blocks - v.f_bfree) * v.f_frsize;
        return 0;
}

/* A directory has no id that all nodes could compare, so one node leaves a mark, and the others look for it. */
static int example_identify(void *self, const struct storaged_identify_spec *spec, struct storaged_identity *ret,
                            STORAGED_ERR)
{
        const struct example *e = self;
        AUTO(closep) int dir = -EBADF;
        char name[64];
        int r = open_dir(e, &dir, err);

        (void) snprintf(ret->kind, sizeof(ret->kind), "directory");
        (void) snprintf(ret->detail, sizeof(ret->detail), "%s", e->path);
        ret->mark = spec->mark == STORAGED_MARK_NONE ? STORAGED_MARK_NONE : STORAGED_MARK_MISSING;
        if (r < 0) /* the directory is created by the first activation */
                return r == -ENOENT && spec->mark != STORAGED_MARK_WRITE ? 0 : r;
        (void) snprintf(name, sizeof(name), ".mark-%s", spec->name ? spec->name : "");
        if (spec->mark == STORAGED_MARK_WRITE && mknodat(dir, name, S_IFREG | 0600, 0) < 0 && errno != EEXIST)
                return error_errno(err, -errno, "write a mark in", e->path);
        if (spec->mark == STORAGED_MARK_REMOVE && unlinkat(dir, name, 0) < 0 && errno != ENOENT)
                return error_errno(err, -errno, "remove a mark from", e->path);
        r = spec->mark == STORAGED_MARK_LOOK ? faccessat(dir, name, F_OK, 0) : 0;
        if (r < 0 && errno != ENOENT)
                return error_errno(err, -errno, "look for a mark in", e->path);
        if (r == 0)
                ret->mark = spec->mark;
        return 0;
}

/* The same without an activation: for a dry run, and for a separation, which proves who reaches the directory. */
static int example_try_storage(void *self, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                               struct storaged_identity *ret_identity, STORAGED_ERR)
{
        int r = example_identify(self, spec, ret_identity, err);

        (void) ret;
        if (r != -ENOENT)
                return r;
        ret_identity->mark = STORAGED_MARK_NONE; /* a trial must not create the directory, so it leaves no mark */
        return 0;
}

/* --- listing */

struct listing {
        const struct example *example;
        const struct storaged_list_filter *filter;
        storaged_volume_fn fn;
        void *userdata;
};

static int give_row(const struct storaged_volname *vol, const struct stat *st, storaged_volume_fn fn, void *userdata)
{
        struct storaged_volume row = {
                .size = sizeof(row),
                .content = STORAGED_CONTENT_IMAGES,
                .volname = vol->volname,
                .format = "raw",
                .bytes = (uint64_t) st->st_size,
                .used_bytes = (uint64_t) st->st_blocks * 512,
                .ctime = st->st_ctime,
                .vmid = vol->vmid,
                .is_protected = is_protected(st),
        };

        return fn(userdata, &row);
}

/* Ignores other files. */
static int list_name(void *userdata, int dir, const char *name)
{
        const struct listing *l = userdata;
        const struct storaged_host *host = l->example->host;
        struct storaged_volname vol = { .size = sizeof(vol) };
        struct stat st;

        if (host->parse_volname(host->handle, name, &vol, NULL) < 0)
                return 0;
        if (l->filter->vmid != 0 && l->filter->vmid != vol.vmid)
                return 0;
        if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(st.st_mode))
                return 0;
        return give_row(&vol, &st, l->fn, l->userdata);
}

static int example_list(void *self, const struct storaged_list_filter *filter, storaged_volume_fn fn, void *userdata,
                        STORAGED_ERR)
{
        struct listing l = { self, filter, fn, userdata };

        return filter->contents & STORAGED_CONTENT_IMAGES ? each_name(self, list_name, &l, err) : 0;
}

static int example_stat(void *self, STORAGED_VOL, storaged_volume_fn fn, void *userdata, STORAGED_ERR)
{
        AUTO(closep) int dir = -EBADF;
        AUTO(closep) int fd = -EBADF;
        struct stat st;
        int r;

        r = open_dir(self, &dir, err);
        if (r >= 0)
                r = open_volume(dir, vol->name, O_RDONLY, &fd, &st, err);
        return r < 0 ? r : give_row(vol, &st, fn, userdata);
}

/* Only computes the path; snapshots have one, too. */
static int example_path(void *self, STORAGED_VOL, const char *snap, char *ret, size_t ret_size, STORAGED_ERR)
{
        const struct example *e = self;
        char file[NAME_MAX + 1];
        int n, r;

        if (snap) {
                r = snapshot_file(vol, snap, file, sizeof(file), err);
                if (r < 0)
                        return r;
        }
        n = snprintf(ret, ret_size, "%s/%s", e->path, snap ? file : vol->name);
        if (n < 0 || (size_t) n >= ret_size)
                return error_set(err, -ENAMETOOLONG, "the path of volume %s is too long", vol->name);
        return 0;
}

/* --- the description of the plugin, used for checks, help, the API's schema and the GUI's form */

static const struct storaged_property properties[] = {
        /* Standard properties: the host knows their description, format and limits. */
        { .name = "path", .flags = STORAGED_PROPERTY_REQUIRED | STORAGED_PROPERTY_FIXED },
        { .name = "content" },
        { .name = "nodes" },
        { .name = "disable" },
        { .name = "shared" },
        /* The plugin's own property needs a complete declaration. */
        { .name = "max-volumes",
          .type = STORAGED_PROPERTY_INTEGER,
          .min = 1,
          .max = 1000000,
          .description = "Maximum number of volumes." },
        { 0 },
};

static const struct storaged_feature_row features[] = {
        { .format = "raw",
          .current = STORAGED_FEATURE_SNAPSHOT | STORAGED_FEATURE_TEMPLATE | STORAGED_FEATURE_COPY |
                     STORAGED_FEATURE_SPARSEINIT | STORAGED_FEATURE_RENAME | STORAGED_FEATURE_RESIZE,
          .snap = STORAGED_FEATURE_COPY,
          .exports = "raw+size",
          .snapshot_method = "storage" },
        { .format = "raw",
          .is_base = true,
          .current = STORAGED_FEATURE_COPY | STORAGED_FEATURE_SPARSEINIT,
          .exports = "raw+size",
          .snapshot_method = "storage" },
        { 0 },
};

/* With these, the core finds the guests that use a volume, and can move it. */
static const struct storaged_traits traits = {
        .size = sizeof(traits),
        .flags = STORAGED_TRAIT_LOCAL_PATH,
        .location = "{path}",
        .revoke_remedy = "unmount the storage's directory on that node",
};

static struct storaged_plugin example_plugin = {
        .name = "example",
        .version = "1",
        .summary = "Example: volumes are files in one directory",
        .naming = STORAGED_NAMING_LVMTHIN, /* vm-100-disk-0, base-100-disk-0 */
        .sharing = STORAGED_SHARED_FLAG,
        .contents = STORAGED_CONTENT_IMAGES,
        .default_contents = STORAGED_CONTENT_IMAGES,
        .formats = STORAGED_FORMAT_RAW,
        .default_format = STORAGED_FORMAT_RAW,
        .properties = properties,
        .features = features,
        .traits = &traits,

        .check_config = example_check_config,
        .start = example_start,
        .stop = example_stop,
        .activate_storage = example_activate_storage,
        .status = example_status,
        .identify = example_identify,
        .try_storage = example_try_storage,
        .list = example_list,
        .stat = example_stat,
        .alloc = example_alloc,
        .free = example_free,
        .resize = example_resize,
        .path = example_path,
        .activate_volume = example_activate_volume,
        .deactivate_volume = example_deactivate_volume,
        .holders = example_holders,
        .get_client = example_get_client,
        .fence = example_fence,
        .snapshot = example_snapshot,
        .rollback = example_rollback,
        .delete_snapshot = example_delete_snapshot,
        .list_snapshots = example_list_snapshots,
        .template = example_template,
        .rename = example_rename,
        .export_stream = example_export_stream,
        .import_stream = example_import_stream,
        .set_protected = example_set_protected,
        .actions = example_actions,
        .act = example_act,
        .capabilities = "CAP_DAC_OVERRIDE", /* the directory may belong to another user */
};

STORAGED_REGISTER(example_plugin)
