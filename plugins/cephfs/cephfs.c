/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Storage type cephfs: a directory of a Ceph file system. plugins/common has the operations of file storages; this
 * plugin adds access to the files, in two ways:
 *
 *   control   libcephfs: calls to the metadata servers, with timeouts. For status, space, listings, renames, notes and
 *             removal. Needs no mount, so dead servers cost a few seconds but never hang a process.
 *   data      the mount, by the kernel or by ceph-fuse (`fuse 1`). For streams and programs.
 *
 * Invariants: the mount is only accessed just after a server has answered; only this storage's directory is ever
 * mounted at its path; a failed activation leaves no mount.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/message.h"
#include "cephfs/cephfs.h"
#include "common-ceph/ceph-degraded.h"
#include "common-ceph/ceph-fence.h"
#include "common-ceph/ceph-mon.h"
#include "common-ceph/ceph-monitors.h"
#include "common-ceph/ceph-quota.h"
#include "common-file/filestore.h"

typedef struct CephStore {
        FileStore files; /* must be first: the operations of the file store get a pointer to this struct */
        CephFs fs;
        char *options; /* of the mount, or "" */
        bool is_fuse;
} CephStore;

/* --- access */

/* 1: a CephFS is mounted there; 0: nothing. Any other mount is an error. */
static int find_mount(CephStore *s, int *ret_id, STORAGED_ERR)
{
        AUTO(mount_info_deinit) MountInfo m = { 0 };
        int r = mount_find(MOUNT_TABLE, s->files.path, &m, err);

        if (r <= 0)
                return r;
        if (!cephfs_mount_is_possible(&s->fs, &m))
                return error_set_param(err, -EBUSY, "path",
                                       "storage '%s': " MSG(MOUNTED_NOT_DIRECTORY_CEPH_FS,
                                                            "'%s' (%s) is mounted on '%s', not directory '%s' of the "
                                                            "Ceph file system: unmount it, or choose another path"),
                                       s->files.storage, m.source, m.type, s->files.path, s->fs.subdir);
        *ret_id = m.id;
        return 1;
}

static int make_mount(CephStore *s, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = s->files.host->fault(s->files.host->handle, "cephfs.activate.before-mount");

        if (r < 0)
                return error_set(err, r, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason), s->files.storage,
                                 strerror(-r));
        r = cephfs_mount_make(&s->fs, s->files.path, s->is_fuse, s->options, s->files.is_creating_base, &why);
        return r < 0 ? error_set_param(err, r, why.param, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason),
                                       s->files.storage, why.text)
                     : 0;
}

/* Detaches a mount whose ceph-fuse has died, or which the servers have evicted: it would never recover. */
static int drop_dead_mount(CephStore *s, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = cephfs_mount_check(&s->fs, s->files.path, CEPH_SHORT_MS, &why);

        if (r != -ENOTCONN)
                return r < 0 ? error_set_param(err, r, why.param, "%s", why.text) : 1;
        s->files.host->log(s->files.host->handle, STORAGED_LOG_WARNING, "%s; mounting it again", why.text);
        filestore_release_mount(&s->files);
        r = mount_detach(s->files.path, &why);
        return r < 0 ? error_set(err, r, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason), s->files.storage,
                                 why.text)
                     : 0;
}

/* Opens the data tree, after checking that the mount is alive and belongs to this storage. */
static int open_mount(CephStore *s, STORAGED_ERR)
{
        int id = -1, r = find_mount(s, &id, err);

        if (r > 0)
                r = drop_dead_mount(s, err);
        if (r == 0 && id >= 0) { /* it was mounted, but had died */
                r = make_mount(s, err);
                if (r >= 0)
                        r = find_mount(s, &id, err);
        }
        if (r < 0)
                return r;
        if (r == 0) {
                filestore_release_mount(&s->files);
                return error_set(
                        err, -ENOTCONN,
                        "storage '%s': " PUBLIC_MSG(NOT_MOUNTED, "not mounted on '%s': activate the storage", path),
                        s->files.storage, s->files.path);
        }
        return filestore_take_mount(&s->files, id, err);
}

static int reach_within(CephStore *s, unsigned planes, unsigned limit_ms, STORAGED_ERR)
{
        int r = cephfs_check(&s->fs, limit_ms, err);

        if (r < 0)
                return r;
        if (!s->files.control) {
                r = cephfs_tree_new(&s->fs, &s->files.control);
                if (r < 0)
                        return error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        }
        return planes & FILESTORE_DATA ? open_mount(s, err) : 0;
}

static int cephstore_reach(FileStore *files, unsigned planes, STORAGED_ERR)
{
        return reach_within((CephStore *) files, planes, CEPH_SHORT_MS, err);
}

static int cephstore_health(FileStore *files, storaged_finding_fn fn, void *userdata, STORAGED_ERR)
{
        CephCluster *c = &((CephStore *) files)->fs.cluster;

        (void) err;
        CEPH_WATCH(&c->watch, CEPH_SHORT_MS, ACTION_MSG(TO_LIST_MONITORS, "list the monitors"));
        return ceph_cluster_check_monhost(c, fn, userdata);
}

static const FileStoreKind cephfs_kind = {
        .type = "cephfs",
        .has_no_subvol = true,
        .reach = cephstore_reach,
        .health = cephstore_health,
};

/* --- lifecycle */

static int cephstore_check_config(const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR)
{
        const char *monhost = storaged_config_get(config, "monhost"), *user = storaged_config_get(config, "username");
        const char *subdir = storaged_config_get(config, "subdir");
        CephMonitors monitors = { 0 };

        (void) host;
        if (monhost) {
                ceph_monitors_parse(monhost, &monitors);
                if (monitors.n + monitors.n_names == 0)
                        return error_set_param(err, -EINVAL, "monhost",
                                               MSG(MONHOST_CONTAINS_NO_MONITOR, "monhost '%s' contains no monitor"),
                                               monhost);
        }
        if (user && (!*user || strlen(user) > 128 || strpbrk(user, ",/@ ")))
                return error_set_param(err, -EINVAL, "username",
                                       MSG(INVALID_USERNAME_USE_CHARACTERS,
                                           "invalid username '%s': use 1 to 128 characters, but not , / @ or a space"),
                                       user);
        if (subdir && strpbrk(subdir, ",\\\n"))
                return error_set_param(err, -EINVAL, "subdir",
                                       MSG(SUBDIR_MUST_NOT_CONTAIN_COMMA,
                                           "subdir '%s' must not contain a comma, backslash or line break"),
                                       subdir);
        if (subdir && (strstr(subdir, "/../") || strncmp(subdir, "../", 3) == 0 || strcmp(subdir, "..") == 0 ||
                       (strlen(subdir) > 2 && strcmp(subdir + strlen(subdir) - 3, "/..") == 0)))
                return error_set_param(err, -EINVAL, "subdir",
                                       MSG(SUBDIR_MUST_NOT_CONTAIN, "subdir '%s' must not contain '..'"), subdir);
        return filestore_check_config(config, err);
}

static void cephstore_stop(void *self)
{
        CephStore *s = self;

        if (!s)
                return;
        filestore_deinit(&s->files); /* first, because its trees use the session */
        cephfs_deinit(&s->fs);
        free(s->options);
        free(s);
}

static void stopp(CephStore **s)
{
        cephstore_stop(*s);
}

static int cephstore_start(const struct storaged_host *host, const struct storaged_config *config, void **ret_self,
                           STORAGED_ERR)
{
        const char *options = storaged_config_get(config, "options");
        AUTO(stopp) CephStore *s = calloc(1, sizeof(*s));
        int r;

        if (!s)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        s->fs.slot = -EBADF;
        r = cephstore_check_config(host, config, err);
        if (r < 0)
                return r;
        s->options = strdup(options ? options : "");
        s->is_fuse = storaged_config_get_bool(config, "fuse");
        if (!s->options)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        r = cephfs_init(&s->fs, host, config, err);
        if (r >= 0)
                r = filestore_init(&s->files, &cephfs_kind, host, config, err);
        if (r < 0)
                return r;
        *ret_self = TAKE(s);
        return 0;
}

/* --- the storage */

static int cephstore_activate_storage(void *self, STORAGED_ERR)
{
        CephStore *s = self;
        int id = -1, r;

        /* First check the servers, with a timeout: accessing a mount of dead ones would block. */
        r = reach_within(s, FILESTORE_CONTROL, CEPH_SHORT_MS, err);
        if (r >= 0)
                r = find_mount(s, &id, err);
        if (r > 0)
                r = drop_dead_mount(s, err);
        if (r == 0)
                r = make_mount(s, err);
        if (r < 0)
                return r;
        r = cephstore_reach(&s->files, FILESTORE_CONTROL | FILESTORE_DATA, err);
        return r < 0 ? r : filestore_activate(&s->files, err);
}

static int cephstore_deactivate_storage(void *self, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        CephStore *s = self;
        int id = -1, r;

        filestore_release_mount(&s->files);
        r = find_mount(s, &id, err);
        if (r <= 0)
                return r;
        r = cephfs_check(&s->fs, CEPH_SHORT_MS, &why);
        if (r == -ETIMEDOUT)
                return error_set(err, r,
                                 MSG(STORAGE_STAYS_MOUNTED_BECAUSE_UNMOUNTING,
                                     "storage '%s' stays mounted on '%s', because unmounting it now would hang: %s"),
                                 s->files.storage, s->files.path, why.text);
        if (r >= 0 && cephfs_mount_check(&s->fs, s->files.path, CEPH_SHORT_MS, &why) == -ENOTCONN)
                r = mount_detach(s->files.path, &why);
        else
                r = mount_end(s->files.path, &why);
        return r < 0 ? error_set(err, r, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason), s->files.storage,
                                 why.text)
                     : 0;
}

#define POOLS_MAX 16u

/*
 * The pools of this file system, metadata first, NULL-terminated. The names belong to *ret_all, which the caller frees.
 */
static int find_pools(CephStore *s, json_object **ret_all, const char *ret[static POOLS_MAX], STORAGED_ERR)
{
        json_object *own, *data;
        size_t n = 0;
        int r;

        CEPH_WATCH(&s->fs.cluster.watch, CEPH_STATUS_MS, ACTION_MSG(TO_LIST_FSS, "list file systems"));
        r = ceph_mon(&s->fs.cluster, ret_all, err, "fs ls", NULL);
        if (r < 0)
                return r;
        own = s->fs.name ? ceph_json_find(*ret_all, "name", s->fs.name) : json_object_array_get_idx(*ret_all, 0);
        data = json_get(own, "data_pools");
        ret[n++] = json_get_string(own, "metadata_pool");
        for (size_t i = 0; ret[0] && json_object_is_type(data, json_type_array) && i < json_object_array_length(data) &&
                           n < POOLS_MAX - 1;
             i++)
                ret[n++] = json_object_get_string(json_object_array_get_idx(data, i));
        ret[ret[0] ? n : 0] = NULL;
        ceph_cluster_set_pools(&s->fs.cluster, ret);
        return 0;
}

/*
 * Metadata servers work without the OSDs of the data for a long time. So check that an OSD answers, by reading an
 * object, whether it exists or not.
 */
static int ask_osd(CephStore *s, const char *pool, STORAGED_ERR)
{
        CephCluster *c = &s->fs.cluster;
        void (*look)(CephCluster *, char *, size_t) = c->look;
        AUTO(ceph_ioctxp) rados_ioctx_t io = NULL;
        uint64_t size;
        time_t mtime;
        int r;

        CEPH_WATCH(&c->watch, CEPH_STATUS_MS, ACTION_MSG(TO_READ_POOL, "read pool '%.100s'"), pool);
        c->look = NULL; /* here only OSDs can be the reason */
        r = ceph_cluster_open_pool(c, pool, NULL, &io, err);
        if (r >= 0) {
                r = rados_stat(io, "storaged", &size, &mtime);
                if (r == -ENOENT || r == -EPERM ||
                    r == -EACCES) /* it has answered; the user may only have caps for a part of the pool */
                        r = 0;
                else if (r < 0)
                        r = ceph_fail(c, r, err, ACTION_MSG(TO_READ_POOL, "read pool '%s'"), pool);
        }
        c->look = look;
        return r;
}

/* The figures of the file system have the quota of its directory, but not that of its pool. */
static void limit_to_pool(CephStore *s, const char *pool, struct storaged_status *status)
{
        AUTO_JSON *df = NULL;

        CEPH_WATCH(&s->fs.cluster.watch, CEPH_STATUS_MS,
                   ACTION_MSG(TO_READ_QUOTA_POOL, "read the quota of pool '%.100s'"), pool);
        if (ceph_mon(&s->fs.cluster, &df, NULL, "df", "detail", "detail", NULL) >= 0)
                ceph_quota_limit(json_get(ceph_json_find(json_get(df, "pools"), "name", pool), "stats"), status);
}

static int cephstore_status(void *self, struct storaged_status *ret, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        struct storaged_status status = { .size = ret->size };
        AUTO_JSON *all = NULL;
        const char *pools[POOLS_MAX] = { NULL };
        TreeSpace space = { 0 };
        CephStore *s = self;
        int id = -1, r;

        r = reach_within(s, FILESTORE_CONTROL, CEPH_STATUS_MS, err);
        if (r >= 0)
                r = find_pools(s, &all, pools, err);
        if (r >= 0 && pools[0] && pools[1])
                r = ask_osd(s, pools[1], err);
        if (r < 0)
                return r;
        r = s->files.control->ops->space(s->files.control, &space);
        if (r < 0)
                return cephfs_fail(&s->fs, r, err,
                                   ACTION_MSG(TO_GET_FREE_SPACE_FS, "get the free space of the file system"));
        status.total_bytes = space.total_bytes;
        status.avail_bytes = space.avail_bytes;
        status.used_bytes = space.used_bytes;
        if (pools[0] && pools[1])
                limit_to_pool(s, pools[1], &status);
        r = find_mount(s, &id, &why);
        if (r == 1)
                r = cephfs_mount_check(&s->fs, s->files.path, CEPH_STATUS_MS, &why) < 0 ? -ENOTCONN : 1;
        status.is_active = r == 1;
        if (r == 0)
                (void) snprintf(status.reason, sizeof(status.reason),
                                PUBLIC_MSG(NOT_MOUNTED, "not mounted on '%.200s': activate the storage", path),
                                s->files.path);
        else if (r < 0)
                (void) snprintf(status.reason, sizeof(status.reason), "%.*s", (int) sizeof(status.reason) - 1,
                                why.text);
        else {
                CEPH_WATCH(&s->fs.cluster.watch, CEPH_STATUS_MS,
                           ACTION_MSG(TO_READ_CLUSTER_HEALTH, "read the cluster's health"));
                ceph_add_degraded(&s->fs.cluster, pools, true, &status, NULL);
        }
        *ret = status;
        return 0;
}

/* The ids of the cluster, of the file system, and of the directory in it. */
static int cephstore_identify(void *self, const struct storaged_identify_spec *spec, struct storaged_identity *ret,
                              STORAGED_ERR)
{
        bool is_change = spec->mark == STORAGED_MARK_WRITE || spec->mark == STORAGED_MARK_REMOVE;
        struct storaged_identity id = { .size = ret->size, .kind = "ceph-fs" };
        char fsid[40] = "", hosts[128] = "";
        struct ceph_statx root;
        CephStore *s = self;
        int r = cephstore_reach(&s->files, FILESTORE_CONTROL | (is_change ? FILESTORE_DATA : 0), err);

        if (r < 0)
                return r;
        {
                CEPH_WATCH(&s->fs.cluster.watch, CEPH_SHORT_MS, ACTION_MSG(TO_IDENTIFY_FS, "identify the file system"));
                r = rados_cluster_fsid(s->fs.cluster.rados, fsid, sizeof(fsid));
                if (r >= 0)
                        r = ceph_statx(s->fs.session, "/", &root, CEPH_STATX_INO, AT_SYMLINK_NOFOLLOW);
                if (r < 0)
                        return cephfs_fail(&s->fs, r, err, ACTION_MSG(TO_IDENTIFY_FS, "identify the file system"));
                (void) rados_conf_get(s->fs.cluster.rados, "mon_host", hosts, sizeof(hosts)); /* for people */
        }
        r = filestore_mark(&s->files, spec, &id.mark, err);
        if (r < 0)
                return r;
        (void) snprintf(id.id, sizeof(id.id), "%s/%lld/%llu", fsid, (long long) ceph_get_fs_cid(s->fs.session),
                        (unsigned long long) root.stx_ino);
        (void) snprintf(id.detail, sizeof(id.detail), "directory '%.80s', monitors %.120s", s->fs.subdir, hosts);
        *ret = id;
        return 0;
}

static int mount_for_trial(FileStore *files, const char *path, STORAGED_ERR)
{
        CephStore *s = (CephStore *) files;

        return cephfs_mount_make(&s->fs, path, s->is_fuse, s->options, false, err);
}

static int cephstore_try_storage(void *self, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                                 struct storaged_identity *ret_identity, STORAGED_ERR)
{
        const struct storaged_identify_spec no_mark = { .size = sizeof(no_mark) };
        CephStore *s = self;
        int id, r = cephstore_identify(s, &no_mark, ret_identity, err);

        if (r < 0 || spec->mark != STORAGED_MARK_NONE) /* its id is proof enough */
                return ceph_blame_input(&s->fs.cluster, r, err);
        r = find_mount(s, &id, err); /* something else may be mounted on its path */
        if (r >= 0)
                r = filestore_mount_for_trial(&s->files, mount_for_trial, err);
        return r < 0 ? r : filestore_try(&s->files, spec, ret, &ret_identity->mark, err);
}

/* --- fencing */

static int try_write(CephStore *s, STORAGED_ERR)
{
        char path[48];
        int r;

        CEPH_WATCH(&s->fs.cluster.watch, CEPH_SHORT_MS, ACTION_MSG(TO_TRY_WRITE, "try a write"));
        (void) snprintf(path, sizeof(path), "/.storaged-trial-%08x", arc4random());
        r = ceph_mkdir(s->fs.session, path, 0700);
        if (r >= 0)
                r = ceph_rmdir(s->fs.session, path);
        return r < 0 ? cephfs_fail(&s->fs, r, err,
                                   ACTION_MSG(TO_CREATE_REMOVE_DIRECTORY, "create and remove a directory"))
                     : 0;
}

/* Caps with root_squash let a node in, and refuse only root's writes. */
static int answer_trial(CephStore *s, const FencingCall *f, STORAGED_ERR)
{
        static const char method[] = "create a directory";
        int r = cephfs_check(&s->fs, CEPH_SHORT_MS, err);

        if (r < 0)
                return ceph_fence_answer_trial(f, method, r);
        r = try_write(s, err);
        return r == -EACCES || r == -EPERM ? fencing_answer_readable(f, method, r)
                                           : ceph_fence_answer_trial(f, method, r);
}

static int cephstore_act(const struct storaged_host *host, void *self, const char *action,
                         const struct storaged_config *args, storaged_json_fn fn, void *userdata, STORAGED_ERR)
{
        const FencingCall call = { host, action, args, fn, userdata };
        CephStore *s = self;

        if (str_eq(action, "fence-try"))
                return answer_trial(s, &call, err);
        if (storaged_config_get_bool(args, "keep-ceph") && str_eq(s->fs.cluster.user, "admin"))
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(STORAGE_USES_CLIENT_ADMIN,
                            "storage '%s' uses client.admin, which can't be limited: give it a user of its own"),
                        s->fs.cluster.storage);
        if (storaged_config_get_bool(args, "keep-ceph"))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(KEEPS_POOL_CEPH_CLUSTER_CANNOT_CUT,
                                     "a node that keeps a pool of the Ceph cluster can't be cut off from its file "
                                     "system: limit client.%s with `ceph auth caps`"),
                                 s->fs.cluster.user);
        if (s->fs.cluster.is_stale) /* the session must end before its connection */
                cephfs_disconnect(&s->fs);
        return ceph_fence_act(&s->fs.cluster, &call, err);
}

/* --- what it is */

static const struct storaged_action actions[] = { CEPH_FENCING_ACTIONS, { 0 } };

static const struct storaged_property properties[] = {
        { .name = "path", .flags = STORAGED_PROPERTY_FIXED | STORAGED_PROPERTY_REQUIRED },
        { .name = "bwlimit" },
        { .name = "content" },
        { .name = "content-dirs" },
        { .name = "create-base-path" },
        { .name = "create-subdirs" },
        { .name = "disable" },
        { .name = "format" },
        { .name = "fs-name" },
        { .name = "fuse" },
        { .name = "keyring", .flags = STORAGED_PROPERTY_SECRET },
        { .name = "max-protected-backups" },
        { .name = "mkdir" },
        { .name = "monhost" },
        { .name = "nodes" },
        { .name = "options", .flags = STORAGED_PROPERTY_MOUNT },
        { .name = "prune-backups" },
        { .name = "subdir" },
        { .name = "username" },
        { 0 },
};

static const struct storaged_field form[] = {
        { .property = "monhost" },
        { .property = "username" },
        { .property = "keyring" },
        { .property = "fs-name",
          .scan = "cephfs",
          .column = "name",
          .params = "monhost=monhost username=username keyring=keyring" },
        { .property = "subdir" },
        { .property = "storage" },
        { .property = "content" },
        { .property = "nodes" },
        { 0 },
};

static const struct storaged_traits traits = {
        .size = sizeof(traits),
        .flags = STORAGED_TRAIT_CONTENT_DIRS | STORAGED_TRAIT_LOOSE_FILES | STORAGED_TRAIT_MOUNTED |
                 STORAGED_TRAIT_TRIAL_WRITE | STORAGED_TRAIT_HOST_STREAMS | STORAGED_TRAIT_VOLUME_LOCKS,
        .location = "{path}",
        .source = "fs-name subdir monhost",
        .revoke_remedy =
                "limit the storage's Ceph user to the other side's addresses, with 'network' in its mds and osd caps",
        .health_remedy = "run `pvesm ceph health` for details",
        .cluster_id_length = 36,
};

static struct storaged_plugin cephfs_plugin = {
        .name = "cephfs",
        .version = "1.0",
        .summary = "A directory of a Ceph file system",
        .flags = STORAGED_PLUGIN_PROBED | STORAGED_PLUGIN_STREAMS_UPLOAD,
        .naming = STORAGED_NAMING_FILE,
        .sharing = STORAGED_SHARED_ALWAYS,
        .contents = STORAGED_CONTENT_BACKUP | STORAGED_CONTENT_IMPORT | STORAGED_CONTENT_ISO |
                    STORAGED_CONTENT_SNIPPETS | STORAGED_CONTENT_VZTMPL,
        .default_contents = STORAGED_CONTENT_BACKUP,
        .formats = STORAGED_FORMAT_RAW,
        .default_format = STORAGED_FORMAT_RAW,
        .properties = properties,
        .form = form,
        .features = filestore_features_no_subvol,
        .traits = &traits,
        .scan_schema = &cephfs_scan_schema,

        .check_config = cephstore_check_config,
        .scan = cephfs_scan,
        .start = cephstore_start,
        .stop = cephstore_stop,
        .try_storage = cephstore_try_storage,
        .activate_storage = cephstore_activate_storage,
        .deactivate_storage = cephstore_deactivate_storage,
        .status = cephstore_status,
        .identify = cephstore_identify,
        .actions = actions,
        .act = cephstore_act,
        FILESTORE_OPERATIONS,
        /* ceph-fuse needs this, too. */
        .capabilities = STORAGED_CAPABILITIES_FILES " CAP_SYS_ADMIN CAP_SYS_MODULE" FILESTORE_CAPABILITIES,
};

STORAGED_REGISTER(cephfs_plugin)
