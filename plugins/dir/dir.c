/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Storage type dir: a directory of this node. plugins/common has the operations of file storages. This plugin checks
 * that the directory exists and, if configured, is a mount point. It keeps the directory open, so that each operation
 * notices if something else has been mounted on the path.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>

#include <storaged/plugin.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/str.h"
#include "base/try.h"
#include "common-file/filestore.h"
#include "common-file/layout.h"
#include "dir/separate-mount.h"
#include "wire/json-literal.h"

typedef struct Dir {
        FileStore store;   /* must be first: the operations of the file store get a pointer to this struct */
        char *mount_point; /* must be a mount point; NULL: no such check */
        uint64_t root_dev, root_ino;
        bool may_lack_mount_point; /* nobody has set is_mountpoint, not even to no */
        bool follows_fstab;        /* the node's /etc/fstab says whether the path must be a mount point */
        bool may_lack_shared;      /* the storage is for several nodes, and not shared */
} Dir;

static bool is_word(const char *s, const char *const *words)
{
        for (; *words; words++)
                if (strcasecmp(s, *words) == 0)
                        return true;
        return false;
}

static const char *const yes_words[] = { "1", "yes", "true", "on", NULL };
static const char *const no_words[] = { "0", "no", "false", "off", NULL };

/* Value of is_mountpoint: no (NULL), yes (the path itself) or another path. */
static const char *wanted_mount(const struct storaged_config *config, const char *path)
{
        const char *v = storaged_config_get(config, "is_mountpoint");

        if (!v || !*v || is_word(v, no_words))
                return NULL;
        return is_word(v, yes_words) ? path : v;
}

/* A network file system whose export was replaced, or a FUSE file system whose server has died. */
static bool is_dead_mount(int code)
{
        return code == -ESTALE || code == -ENOTCONN;
}

/* Closes the directory, or it could not be unmounted. */
static int fail_dead_mount(Dir *d, int code, struct storaged_error *err)
{
        d->store.control = d->store.data = tree_free(d->store.control);
        return error_set(err, code,
                         MSG(DIR_STORAGE_MOUNT_STALE, "dir storage \"%s\": the mount that has %s is stale (%s): stop "
                                                      "the guests that use it, unmount it, and mount it again"),
                         d->store.storage, d->store.path, strerror(-code));
}

static int check_fstab(const Dir *d, struct storaged_error *err)
{
        if (!separate_mount_is_missing(d->store.host->root, d->store.path))
                return 0;
        return error_set(
                err, -ENODEV,
                "dir storage \"%s\": " MSG(
                        FSTAB_MOUNT_MISSING,
                        "/etc/fstab has a file system for %s, which is not mounted: mount it, or remove that line"),
                d->store.storage, d->store.path);
}

static int check_mounted(Dir *d, struct storaged_error *err)
{
        int r = d->mount_point ? path_is_mount_point(d->mount_point) : 1;

        if (d->follows_fstab)
                return check_fstab(d, err);
        if (r > 0)
                return 0;
        if (is_dead_mount(r))
                return fail_dead_mount(d, r, err);
        return error_set(err, r < 0 ? r : -ENODEV,
                         "dir storage \"%s\": " MSG(
                                 NOT_MOUNT_POINT, "%s is not a mount point%s%s; mount it, or set is_mountpoint to no"),
                         d->store.storage, d->mount_point, r < 0 ? ": " : "", r < 0 ? strerror(-r) : "");
}

/* dump/, template/iso/ or images/ may be links to another disk. Checked each time, like the storage's own path. */
static int follow_links(FileStore *fs, struct storaged_error *err)
{
        int r = tree_local_follow(fs->control, (const char *const *) fs->dirs, LAYOUT_N_CONTENTS);

        return r < 0 ? error_set(err, r,
                                 "dir storage \"%s\": " MSG(CANNOT_FOLLOW_LINKS, "cannot follow the links in %s: %s"),
                                 fs->storage, fs->path, strerror(-r))
                     : 0;
}

/* Opens the directory, and again if the path now leads to another one. */
static int open_root(FileStore *fs, struct storaged_error *err)
{
        Dir *d = (Dir *) fs;
        struct statx x;
        uint64_t dev;
        int r = check_mounted(d, err);

        if (r < 0)
                return r;
        if (statx(AT_FDCWD, fs->path, 0, STATX_TYPE | STATX_INO, &x) < 0)
                return is_dead_mount(-errno)
                               ? fail_dead_mount(d, -errno, err)
                               : error_set(err, -errno,
                                           "dir storage \"%s\": " PUBLIC_MSG(
                                                   DIRECTORY_UNUSABLE, "cannot use the directory %s: %s", path, reason),
                                           fs->storage, fs->path, strerror(errno));
        dev = makedev(x.stx_dev_major, x.stx_dev_minor);
        if (fs->control && d->root_dev == dev && d->root_ino == x.stx_ino)
                return 0;
        fs->control = fs->data = tree_free(fs->control);
        r = tree_local_new(fs->path, &fs->control);
        if (r < 0)
                return error_set(
                        err, r,
                        MSG(DIR_STORAGE_CANNOT_USE_DIRECTORY, "dir storage \"%s\": cannot use %s as a directory: %s"),
                        fs->storage, fs->path, strerror(-r));
        fs->data = fs->control;
        d->root_dev = dev;
        d->root_ino = x.stx_ino;
        return 0;
}

/* The same tree is used for control and data. */
static int dir_reach(FileStore *fs, unsigned planes, struct storaged_error *err)
{
        int r = open_root(fs, err);

        return r < 0 || (planes & FILESTORE_ROOT_ONLY) ? r : follow_links(fs, err);
}

static int tell(storaged_finding_fn fn, void *userdata, const char *code, const char *summary, const char *action)
{
        return fn(userdata,
                  &(struct storaged_finding) { sizeof(struct storaged_finding), code, "warning", summary, action });
}

/* Names the settings that a new storage gets by itself. Setting them here could stop the storage on another node. */
static int dir_health(FileStore *fs, storaged_finding_fn fn, void *userdata, struct storaged_error *err)
{
        const Dir *d = (Dir *) fs;
        SeparateMount mount;
        int r = 0;

        (void) err;
        if (separate_mount_find(fs->host->root, fs->path, &mount) <= 0)
                return 0;
        if (d->may_lack_mount_point) {
                AUTO(freep)
                char *summary = xasprintf(
                        MSG(MOUNT_NOT_CHECKED, "if %s is not mounted, volumes are written to the file system below it"),
                        mount.point);
                AUTO(freep) char *action = xasprintf("pvesm set %s --is_mountpoint '%s'", fs->storage, mount.point);

                r = tell(fn, userdata, "MOUNT_NOT_CHECKED", summary, action);
        }
        if (r == 0 && d->may_lack_shared && mount.is_network) {
                AUTO(freep) char *action = xasprintf("pvesm set %s --shared 1", fs->storage);

                r = tell(fn, userdata, "DIRECTORY_NOT_SHARED",
                         MSG(DIRECTORY_NOT_SHARED,
                             "it is on a network file system, but not shared, so its volumes have "
                             "no cluster-wide lease"),
                         action);
        }
        return r;
}

static const FileStoreKind dir_kind = {
        .type = "dir",
        .reach = dir_reach,
        .health = dir_health,
};

static int dir_check_config(const struct storaged_host *host, const struct storaged_config *config,
                            struct storaged_error *err)
{
        const char *path = storaged_config_get(config, "path"), *mount;

        (void) host;
        if (path && (path[0] != '/' ||
                     path[strspn(path, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.@/+,:~ ")] ||
                     strstr(path, "/../") || (strlen(path) >= 3 && strcmp(path + strlen(path) - 3, "/..") == 0)))
                return error_set_param(err, -EINVAL, "path",
                                       MSG(INVALID_PATH_USE_ABSOLUTE_LETTERS,
                                           "invalid path \"%.128s\": use an absolute path of "
                                           "letters, digits and -_.@/, without \"..\""),
                                       path);
        mount = wanted_mount(config, path);
        if (mount && mount[0] != '/')
                return error_set_param(err, -EINVAL, "is_mountpoint",
                                       MSG(INVALID_IS_MOUNTPOINT_USE_YES,
                                           "invalid is_mountpoint \"%.64s\": use yes, no or an absolute path"),
                                       mount);
        return filestore_check_config(config, err);
}

static void dir_stop(void *self)
{
        Dir *d = self;

        if (!d)
                return;
        filestore_deinit(&d->store);
        free(d->mount_point);
        free(d);
}
DEFINE_CLEANUP(Dir *, dir_stop)

static int dir_start(const struct storaged_host *host, const struct storaged_config *config, void **ret_self,
                     struct storaged_error *err)
{
        AUTO(dir_stopp) Dir *d = calloc(1, sizeof(*d));
        const char *nodes = storaged_config_get(config, "nodes"), *mount;
        int r;

        if (!d)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        r = filestore_init(&d->store, &dir_kind, host, config, err);
        if (r < 0)
                return r;
        /* All nodes have the storage `local`, so is_mountpoint would stop it on those without such a mount. */
        if (!storaged_config_get(config, "is_mountpoint")) {
                d->follows_fstab = str_eq(d->store.storage, "local");
                d->may_lack_mount_point = !d->follows_fstab;
        }
        d->may_lack_shared = !storaged_config_get_bool(config, "shared") && (!nodes || strchr(nodes, ','));
        mount = wanted_mount(config, d->store.path);
        d->mount_point = mount ? strdup(mount) : NULL;
        if (mount && !d->mount_point)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        *ret_self = TAKE(d);
        return 0;
}

static int make_base_path(const Dir *d, struct storaged_error *err)
{
        char path[TREE_PATH_MAX];

        (void) snprintf(path, sizeof(path), "%s", d->store.path);
        for (char *p = path + 1;; p++) {
                char c = *p;

                if (c != '/' && c != '\0')
                        continue;
                *p = '\0';
                if (mkdir(path, 0755) < 0 && errno != EEXIST)
                        return error_set(err, -errno,
                                         "dir storage \"%s\": " PUBLIC_MSG(DIRECTORY_NOT_CREATED,
                                                                           "cannot create the directory %s: %s", path,
                                                                           reason),
                                         d->store.storage, path, strerror(errno));
                if (c == '\0')
                        return 0;
                *p = c;
        }
}

static int dir_activate_storage(void *self, struct storaged_error *err)
{
        Dir *d = self;
        struct stat st;
        int r = check_mounted(d, err);

        if (r < 0)
                return r;
        if (stat(d->store.path, &st) < 0) {
                if (is_dead_mount(-errno))
                        return fail_dead_mount(d, -errno, err);
                if (errno != ENOENT || !d->store.is_creating_base)
                        return error_set(err, -errno,
                                         "dir storage \"%s\": " PUBLIC_MSG(
                                                 DIRECTORY_UNUSABLE, "cannot use the directory %s: %s", path, reason),
                                         d->store.storage, d->store.path, strerror(errno));
                r = make_base_path(d, err);
                if (r < 0)
                        return r;
        } else if (!S_ISDIR(st.st_mode)) {
                return error_set(err, -ENOTDIR,
                                 "dir storage \"%s\": " PUBLIC_MSG(NOT_A_DIRECTORY, "%s is not a directory", path),
                                 d->store.storage, d->store.path);
        }
        r = dir_reach(&d->store, FILESTORE_CONTROL, err);
        return r < 0 ? r : filestore_activate(&d->store, err);
}

static int dir_status(void *self, struct storaged_status *ret, struct storaged_error *err)
{
        Dir *d = self;
        struct statvfs v;
        int r = filestore_status(self, ret, err);

        if (r < 0)
                return is_dead_mount(r) ? fail_dead_mount(d, r, err) : r;
        if (!filestore_get_disk_dir(&d->store) || statvfs(d->store.path, &v) < 0)
                return r;
        if (v.f_flag & ST_RDONLY) /* ext4 does that by itself after an error of its disk */
                (void) snprintf(ret->reason, sizeof(ret->reason), FILESTORE_READ_ONLY);
        else if (v.f_files > 0 && v.f_ffree == 0) /* some file systems have no limit, and say 0 for both */
                (void) snprintf(ret->reason, sizeof(ret->reason),
                                "NO_INODES: " MSG(FS_NO_ROOM_MORE_FILES, "its file system has no room for more files"));
        return r;
}

/* Closes the directory, so that it can be unmounted. */
static int dir_deactivate_storage(void *self, struct storaged_error *err)
{
        Dir *d = self;

        (void) err;
        d->store.control = d->store.data = tree_free(d->store.control);
        return 0;
}

/* A directory has no id that is the same on two machines, so only a mark is proof. */
static int dir_identify(void *self, const struct storaged_identify_spec *spec, struct storaged_identity *ret,
                        struct storaged_error *err)
{
        struct storaged_identity id = { .size = ret->size, .kind = "directory" };
        Dir *d = self;
        int r = dir_reach(&d->store, FILESTORE_CONTROL, err);

        if (r >= 0)
                r = filestore_mark(&d->store, spec, &id.mark, err);
        if (r < 0)
                return r;
        (void) snprintf(id.detail, sizeof(id.detail), "%.200s, device %u:%u", d->store.path, major((dev_t) d->root_dev),
                        minor((dev_t) d->root_dev));
        *ret = id;
        return 0;
}

static int dir_try_storage(void *self, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                           struct storaged_identity *ret_identity, STORAGED_ERR)
{
        const struct storaged_identify_spec no_mark = { .size = sizeof(no_mark) };
        Dir *d = self;
        struct stat root;
        int r;

        /* A trial creates no directory. It uses the one in which the activation would create the path. */
        if (d->store.is_creating_base)
                path_shorten_to_existing(d->store.path);
        r = dir_identify(d, &no_mark, ret_identity, err);
        if (r < 0) {
                (void) snprintf(err->param, sizeof(err->param), "path");
                return r;
        }
        if (stat("/", &root) == 0 && root.st_dev == d->root_dev)
                (void) snprintf(ret->warning, sizeof(ret->warning),
                                PUBLIC_MSG(ON_ROOT_FILE_SYSTEM,
                                           "%.190s is on the root file system, which volumes can fill up", path),
                                d->store.path);
        return filestore_try(&d->store, spec, ret, &ret_identity->mark, err);
}

/* The only action, find-mount. It answers {"mount", "network"}, or null if the path has no mount of its own. */
static int dir_act(const struct storaged_host *host, void *self, const char *action, const struct storaged_config *args,
                   storaged_json_fn fn, void *userdata, STORAGED_ERR)
{
        AUTO_JSON *answer = NULL;
        SeparateMount mount;

        (void) self, (void) action, (void) err;
        if (separate_mount_find(host->root, storaged_config_get(args, "path"), &mount) <= 0)
                return 0; /* a path that can't be examined fails at the activation, with a better message */
        answer = JSON_OBJECT(J_STRING("mount", mount.point), J_BOOL01("network", mount.is_network));
        return fn(userdata, json_text(answer), strlen(json_text(answer)));
}

static const struct storaged_property path_param[] = { { .name = "path", .flags = STORAGED_PROPERTY_REQUIRED }, { 0 } };

static const struct storaged_action actions[] = {
        { "find-mount", "Find the file system that is mounted for a path.", STORAGED_ACTION_READ, path_param },
        { 0 },
};

static const struct storaged_property dir_properties[] = {
        { .name = "path", .flags = STORAGED_PROPERTY_REQUIRED | STORAGED_PROPERTY_FIXED },
        { .name = "content" },
        { .name = "content-dirs" },
        { .name = "format" },
        { .name = "preallocation" },
        { .name = "snapshot-as-volume-chain", .flags = STORAGED_PROPERTY_FIXED },
        { .name = "is_mountpoint" },
        { .name = "create-base-path" },
        { .name = "create-subdirs" },
        { .name = "mkdir" },
        { .name = "nodes" },
        { .name = "disable" },
        { .name = "shared" },
        { .name = "prune-backups" },
        { .name = "max-protected-backups" },
        { .name = "bwlimit" },
        { .name = NULL },
};

static const struct storaged_field form[] = {
        { .property = "path" },  { .property = "storage" }, { .property = "content" },
        { .property = "nodes" }, { .property = "shared" },  { 0 },
};

static const struct storaged_traits traits = {
        .size = sizeof(traits),
        .flags = STORAGED_TRAIT_CONTENT_DIRS | STORAGED_TRAIT_LOOSE_FILES | STORAGED_TRAIT_LOCAL_PATH |
                 STORAGED_TRAIT_SECTOR_SIZES | STORAGED_TRAIT_HOST_STREAMS | STORAGED_TRAIT_VOLUME_LOCKS,
        .location = "{path}",
};

static struct storaged_plugin dir_plugin = {
        .name = "dir",
        .version = "1.0",
        .summary = "A directory of the node's file system",
        .flags = STORAGED_PLUGIN_POOLED | STORAGED_PLUGIN_STREAMS_UPLOAD,
        .naming = STORAGED_NAMING_FILE,
        .sharing = STORAGED_SHARED_FLAG,
        .contents = STORAGED_CONTENT_ANY | STORAGED_CONTENT_NONE,
        .default_contents = STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR,
        .formats = STORAGED_FORMAT_RAW | STORAGED_FORMAT_QCOW2 | STORAGED_FORMAT_VMDK | STORAGED_FORMAT_SUBVOL,
        .default_format = STORAGED_FORMAT_RAW,
        .properties = dir_properties,
        .form = form,
        .features = filestore_features,
        .traits = &traits,
        .check_config = dir_check_config,
        .start = dir_start,
        .stop = dir_stop,
        .try_storage = dir_try_storage,
        .activate_storage = dir_activate_storage,
        .deactivate_storage = dir_deactivate_storage,
        .status = dir_status,
        .identify = dir_identify,
        .actions = actions,
        .act = dir_act,
        FILESTORE_OPERATIONS,
        .capabilities = STORAGED_CAPABILITIES_FILES FILESTORE_CAPABILITIES,
};

STORAGED_REGISTER(dir_plugin)
