/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Storage type nfs: an export of an NFS server that all nodes mount. plugins/common-file has the operations of file
 * storages, and all of them work on the kernel's mount. Before that, libnfs asks the server whether it answers, so a
 * dead server costs a few seconds but hangs no process. libnfs also scans, and lists an export that is not mounted.
 *
 * libnfs can't talk to a server that has only NFS 4.1 and later. Such a storage is a NetStore, which probes the mount.
 * So is one with Kerberos or TLS; and, while that lasts, one whose server is too slow for our timeouts or is reached
 * only by the existing mount.
 *
 * Invariants: only a probe's thread accesses the mount unless the server has just answered; only this export is ever
 * mounted at its path; a failed activation leaves no mount.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <storaged/cleanup.h>
#include <storaged/plugin.h>

#include "base/message.h"
#include "common-file/filestore.h"
#include "common-file/mount-probe.h"
#include "common-file/netstore.h"
#include "common-file/store-mount.h"
#include "nfs/nfs-fencing.h"
#include "nfs/nfs-link.h"
#include "nfs/nfs-locks.h"
#include "nfs/nfs-mount.h"
#include "nfs/nfs-server.h"
#include "nfs/nfs-wait.h"

typedef struct Nfs {
        union { /* must be first: the operations of the file store get a pointer to this struct */
                FileStore fs;
                NetStore net;
        };
        bool is_mount_only;
        Server server;
        Link link;
        char *export_path;
        char *options; /* of mount -o, or "" */
        /* The mount that was recognised as this export. The kernel may reuse its id after an unmount. */
        int our_mount;
        char *our_source; /* NULL: none yet */
        MountProbe *probe;
        uint64_t reconnect_ms; /* until then only the mount is used, because of `link_error` */
        struct storaged_error link_error;
        bool is_nested, was_nested;        /* the directory of the disks is an export of its own */
        uint64_t locks_due_ms;             /* when the lock service is checked again */
        struct storaged_error locks_error; /* of the last check */
} Nfs;

enum { NFS_E_MOUNT_ONLY = 1 };

#define RECONNECT_MS 10000u
#define LOCKS_PERIOD_MS 10000u
#define LOCKS_WAIT_MS 400u /* a status has little time left */
#define STALE_TEXT                                                                                              \
        MSG(MOUNT_STALE_BECAUSE_EXPORT,                                                                         \
            "the mount on '%.100s' is stale, because the export was replaced or restored: stop the guests and " \
            "programs that use it on this node, and storaged mounts it again")

/* --- access */

static void remember_mount(Nfs *n, const MountInfo *m)
{
        if (!m || m->id != n->our_mount)
                mount_probe_drop(&n->probe);
        free(n->our_source);
        n->our_source = m ? strdup(m->source) : NULL; /* on failure it is checked again */
        n->our_mount = m ? m->id : 0;
}

static bool is_remembered(const Nfs *n, const MountInfo *m)
{
        return n->our_source && n->our_mount == m->id && strcmp(n->our_source, m->source) == 0;
}

/* Compares the server's name, the addresses of that name, and finally asks the server at the mount's address. */
static bool is_our_export(Nfs *n, const MountInfo *m)
{
        if (mount_is_of(m, &n->server, n->export_path))
                return true;
        if (remote_resolve(&n->server.remote, wait_now_ms() + WAIT_SILENCE_MS, NULL) == 0 &&
            mount_is_of(m, &n->server, n->export_path))
                return true;
        /* For NFSv4 the kernel shows the path with its links resolved. */
        return (mount_version(m) == 4 || mount_is_of_export(m, n->export_path)) && same_export(&n->link, n->options, m);
}

/* 1 and *ret: our export is mounted; 0: nothing is mounted. Any other mount is an error. */
static int find_mount(Nfs *n, bool may_trigger, MountInfo *ret, STORAGED_ERR)
{
        AUTO(mount_info_deinit) MountInfo m = { 0 };
        int r;

        r = store_mount_find(&n->fs, may_trigger, &m, err);
        if (r <= 0) {
                remember_mount(n, NULL);
                return r;
        }
        if (!is_remembered(n, &m) && !is_our_export(n, &m))
                return error_set_param(err, -EBUSY, "path",
                                       "storage '%s': " MSG(MOUNTED_NOT_NFS_EXPORT,
                                                            "'%s' (%s) is mounted on '%s', not NFS export '%s' of "
                                                            "'%s': unmount it, or choose another path"),
                                       n->fs.storage, m.source, m.type, n->fs.path, n->export_path,
                                       n->server.remote.name);
        remember_mount(n, &m);
        link_prefer(&n->link, mount_version(&m));
        *ret = m;
        m = (MountInfo) { 0 };
        return 1;
}

/* Explains why there is no mount: the kernel can't mount it, or the storage isn't activated. */
static void tell_not_mounted(const Nfs *n, char *ret, size_t size)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        char modules[128];

        mount_modules_dir(modules, sizeof(modules));
        if (mount_check_client("/proc/filesystems", modules, n->server.version, &why) < 0)
                (void) snprintf(ret, size, MSG(NOT_MOUNTED_WITH_REASON, "not mounted: %.200s"), why.text);
        else
                (void) snprintf(ret, size, PUBLIC_MSG(NOT_MOUNTED, "not mounted on '%s': activate the storage", path),
                                n->fs.path);
}

/* As mount_check(). The server has just answered our own connection. */
static int check_mount(Nfs *n, const MountInfo *m, STORAGED_ERR)
{
        int r = mount_check(&n->probe, n->fs.path, filestore_get_disk_dir(&n->fs), &n->is_nested);

        n->was_nested |= n->is_nested;
        if (r != -ETIMEDOUT)
                return r;
        return error_set(
                err, r,
                "storage '%s': " MSG(NFS_SERVER_ANSWERS,
                                     "NFS server '%s' answers at %s, but its mount from %s has been silent for %d s: "
                                     "if the address has changed, stop the guests and run `umount -l %s`"),
                n->fs.storage, n->server.remote.name, n->link.addr, m->addr, MOUNT_SILENCE_S, n->fs.path);
}

/* The mount may be stale, or still wait at an address that the server has given up. */
static bool mount_answers(Nfs *n, const MountInfo *m)
{
        return check_mount(n, m, NULL) == 0 && !n->probe;
}

static void close_libnfs_tree(Nfs *n)
{
        if (n->fs.control != n->fs.data)
                n->fs.control = tree_free(n->fs.control);
}

/* Makes libnfs the control tree, and leaves no data tree. */
static int open_libnfs_tree(Nfs *n, STORAGED_ERR)
{
        filestore_release_mount(&n->fs);
        if (!n->fs.control && nfs_tree_new(&n->link, &n->fs.control) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return 0;
}

/* Makes the mount both trees. A query uses libnfs if no mount answers. The server has just answered. */
static int open_trees(Nfs *n, unsigned planes, STORAGED_ERR)
{
        const bool needs_mount = planes & (FILESTORE_DATA | FILESTORE_CHANGE);
        AUTO(mount_info_deinit) MountInfo m = { 0 };
        char why[512];
        int r = find_mount(n, needs_mount, &m, needs_mount ? err : NULL);

        if (!needs_mount && (r <= 0 || !mount_answers(n, &m)))
                return open_libnfs_tree(n, err);
        if (r < 0)
                return r;
        if (r == 0) {
                tell_not_mounted(n, why, sizeof(why));
                return error_set(err, -ENOTCONN, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason),
                                 n->fs.storage, why);
        }
        close_libnfs_tree(n);
        r = filestore_take_mount(&n->fs, m.id, err);
        n->fs.control = n->fs.data;
        return r;
}

static int use_mount_only(Nfs *n)
{
        close_libnfs_tree(n);
        return NFS_E_MOUNT_ONLY;
}

static bool is_slow(const Nfs *n)
{
        return netstore_is_slow(&n->net) || wait_now_ms() < n->link.slow_until_ms;
}

/* Adds the storage's name to errors of the connection. NFS_E_MOUNT_ONLY: continue as a NetStore. */
static int check_server(Nfs *n, STORAGED_ERR)
{
        AUTO(mount_info_deinit) MountInfo m = { 0 };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        if (n->is_mount_only || is_slow(n) || wait_now_ms() < n->reconnect_ms)
                return use_mount_only(n);
        if (!n->link.nfs && mount_find(MOUNT_TABLE, n->fs.path, &m, NULL) == 1 && mount_version(&m))
                link_prefer(&n->link, mount_version(&m));
        r = link_check(&n->link, &why);
        if (r < 0 && !n->link.nfs && n->link.lacks_v4_0) {
                n->is_mount_only = true;
                return use_mount_only(n);
        }
        /* A new connection also needs the name service, and for NFSv3 the portmapper and mountd. Guests don't. */
        if (r < 0 && r != -EACCES && r != -EPERM && !n->link.nfs && m.source &&
            mount_is_of(&m, &n->server, n->export_path) && netstore_answers(&n->net)) {
                n->reconnect_ms = wait_now_ms() + RECONNECT_MS;
                n->link_error = why;
                return use_mount_only(n);
        }
        return r < 0 ? error_set_param(err, r, why.param, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason),
                                       n->fs.storage, why.text)
                     : 0;
}

static int nfs_reach(FileStore *fs, unsigned planes, STORAGED_ERR)
{
        Nfs *n = (Nfs *) fs;
        int r = check_server(n, err);

        if (r < 0)
                return r;
        r = r == NFS_E_MOUNT_ONLY ? netstore_reach(fs, planes, err) : open_trees(n, planes, err);
        if (r >= 0 && fs->data) /* on a slow server, the additional requests would make starts time out */
                tree_local_set_uncached(fs->data, !is_slow(n));
        return r;
}

/* Only the server's own answer counts here. nfs_health() also reports a service that is silent. */
static int nfs_check_locks(FileStore *fs, STORAGED_ERR)
{
        AUTO(mount_info_deinit) MountInfo m = { 0 };
        Nfs *n = (Nfs *) fs;

        if (wait_now_ms() >= n->locks_due_ms || n->locks_error.code == -ENOLCK) {
                n->locks_error = (struct storaged_error) STORAGED_ERROR_INIT;
                n->locks_due_ms = wait_now_ms() + LOCKS_PERIOD_MS;
                if (filestore_get_disk_dir(fs) && mount_find(MOUNT_TABLE, fs->path, &m, NULL) == 1 &&
                    locks_need_service(&m))
                        (void) locks_check_service(&n->server, wait_now_ms() + LOCKS_WAIT_MS, &n->locks_error);
        }
        if (n->locks_error.code != -ENOLCK)
                return 0;
        return error_set(err, -ENOLCK, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason), fs->storage,
                         n->locks_error.text);
}

/* Reports a lock service that can't work, and options that were changed after mounting. */
static int nfs_health(FileStore *fs, storaged_finding_fn fn, void *userdata, STORAGED_ERR)
{
        Nfs *n = (Nfs *) fs;
        AUTO(mount_info_deinit) MountInfo m = { 0 };
        char missing[64], summary[TREE_PATH_MAX + 256];
        int r = find_mount(n, true, &m, err);

        if (r <= 0)
                return r;
        r = filestore_get_disk_dir(fs) && locks_need_service(&m) ? locks_report(&n->server, fn, userdata) : 0;
        if (r != 0 || !options_find_missing(n->options, m.options, missing, sizeof(missing)))
                return r;
        (void) snprintf(summary, sizeof(summary),
                        MSG(MOUNTED_WITHOUT_CONFIGURED_OPTION,
                            "'%s' is mounted without the configured option '%s': either it was mounted before the "
                            "option was set, or it shares the options of another mount of the same server"),
                        fs->path, missing);
        return fn(userdata, &(struct storaged_finding) {
                                    .size = sizeof(struct storaged_finding),
                                    .code = "MOUNT_OPTIONS_NOT_APPLIED",
                                    .severity = "warning",
                                    .summary = summary,
                                    .action = PUBLIC_MSG(DO_REMOUNT, "unmount it on this node while no guest uses it; "
                                                                     "storaged mounts it again automatically"),
                            });
}

static int ping_server(NetStore *net, uint64_t deadline_ms, STORAGED_ERR)
{
        Server *s = &((Nfs *) net)->server;
        const RemoteAddr *addr = NULL;

        return remote_connect(&s->remote, s->port ?: SERVER_PORT_NFS, "NFS", deadline_ms, &addr, err);
}

static bool is_our_mount(NetStore *net, const MountInfo *m)
{
        return is_our_export((Nfs *) net, m);
}

static bool is_stale(NetStore *net, int code)
{
        (void) net;
        return code == -ESTALE;
}

static int mount_export(FileStore *fs, const char *path, STORAGED_ERR);

static const NetStoreKind nfs_kind = {
        .files.type = "nfs",
        .files.is_count_per_extension = true,
        .files.has_no_subvol = true,
        .files.if_denied = "; if the export has root_squash, set no_root_squash for this node, or give its directory "
                           "to the anonymous user",
        .files.reach = nfs_reach,
        .files.health = nfs_health,
        .files.check_locks = nfs_check_locks,
        .identity = "nfs-export",
        .ping = ping_server,
        .is_ours = is_our_mount,
        .is_stale = is_stale,
        .if_failing = "check the export and its list of clients",
        .mount = mount_export,
};

/* --- lifecycle */

static int nfs_check_config(const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR)
{
        const char *export_path = storaged_config_get(config, "export");
        AUTO(server_deinit) Server s = { 0 };
        int r;

        r = server_init(&s, host, storaged_config_get(config, "server"), storaged_config_get(config, "options"), err);
        if (r < 0)
                return r;
        if (!export_path || export_path[0] != '/')
                return error_set_param(
                        err, -EINVAL, "export",
                        MSG(EXPORT_MUST_ABSOLUTE_PATH,
                            "export '%s' must be an absolute path: `pvesm scan nfs %s` lists the exports"),
                        export_path ? export_path : "", s.remote.name);
        return filestore_check_config(config, err);
}

static void nfs_stop(void *self)
{
        Nfs *n = self;

        if (!n)
                return;
        netstore_deinit(&n->net); /* first, because its trees use the connection */
        mount_probe_drop(&n->probe);
        link_deinit(&n->link);
        server_deinit(&n->server);
        free(n->export_path);
        free(n->options);
        free(n->our_source);
        free(n);
}

static void stopp(Nfs **n)
{
        nfs_stop(*n);
}

static int nfs_start(const struct storaged_host *host, const struct storaged_config *config, void **ret_self,
                     STORAGED_ERR)
{
        AUTO(stopp) Nfs *n = calloc(1, sizeof(*n));
        const char *options = storaged_config_get(config, "options"),
                   *export_path = storaged_config_get(config, "export");
        int r;

        if (!n)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        r = nfs_check_config(host, config, err);
        if (r < 0)
                return r;
        r = server_init(&n->server, host, storaged_config_get(config, "server"), options, err);
        if (r < 0)
                return r;
        n->is_mount_only = n->server.needs_kernel;
        n->export_path = strdup(export_path);
        n->options = strdup(options ? options : "");
        n->net.source = server_source(&n->server, export_path);
        if (!n->export_path || !n->options || !n->net.source)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        n->link = LINK_INIT(&n->server, n->export_path);
        r = filestore_init(&n->fs, &nfs_kind.files, host, config, err);
        if (r < 0)
                return r;
        *ret_self = TAKE(n);
        return 0;
}

/* --- the storage */

static int mount_with_options(Nfs *n, const char *path, const char *options, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        char modules[128];
        int r;

        mount_modules_dir(modules, sizeof(modules));
        r = mount_check_client("/proc/filesystems", modules, n->server.version, &why);
        if (r < 0)
                return error_set(err, r, MSG(STORAGE_NOT_MOUNTED, "%s; storage '%s' was not mounted"), why.text,
                                 n->fs.storage);
        r = n->fs.host->fault(n->fs.host->handle, "nfs.activate.before-mount");
        if (r < 0)
                return error_set(err, r, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason), n->fs.storage,
                                 strerror(-r));
        r = nfs_mount_make(path, n->net.source, options, n->fs.is_creating_base, &why);
        if (r < 0 && mount_get_refusal(why.text) < 0)
                r = mount_get_refusal(why.text);
        return r < 0 ? error_set_param(err, r, why.param, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason),
                                       n->fs.storage, why.text)
                     : 0;
}

static int mount_export(FileStore *fs, const char *path, STORAGED_ERR)
{
        Nfs *n = (Nfs *) fs;

        return mount_with_options(n, path, n->options, err);
}

/* Mounts for a trial write, which only the server may refuse: not the option `ro`, and not a cached answer. */
static int mount_writable(FileStore *fs, const char *path, STORAGED_ERR)
{
        AUTO(freep) char *options = NULL;
        Nfs *n = (Nfs *) fs;

        if (str_printf(&options, "%s%srw,nosharecache", n->options, n->options[0] ? "," : "") < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return mount_with_options(n, path, options, err);
}

/* As find_mount(), but unmounts a stale one. Not lazily: a guest that still runs on it would go unnoticed. */
static int find_fresh_mount(Nfs *n, MountInfo *ret, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = find_mount(n, true, ret, err);

        if (r > 0)
                r = check_mount(n, ret, err) ?: 1;
        if (r != -ESTALE)
                return r;
        mount_info_deinit(ret);
        filestore_release_mount(&n->fs);
        r = mount_end(n->fs.path, &why);
        if (r == -EBUSY)
                return error_set(err, -ESTALE, PUBLIC_MSG(ON_STORAGE, "storage '%s': " STALE_TEXT, storage, reason),
                                 n->fs.storage, n->fs.path);
        if (r < 0)
                return error_set(err, -ESTALE, MSG(STORAGE_MOUNT_STALE, "storage '%s': its mount is stale: %s"),
                                 n->fs.storage, why.text);
        n->fs.host->log(n->fs.host->handle, STORAGED_LOG_WARNING, "the mount on '%s' was stale; mounting it again",
                        n->fs.path);
        return find_mount(n, true, ret, err);
}

/* NFSv4 reuses its connection to another address of the server. From there, the path may be the directory below. */
static int accept_new_mount(Nfs *n, const MountInfo *m, STORAGED_ERR)
{
        if (mount_is_of_export(m, n->export_path) && !is_our_export(n, m))
                return error_set_param(err, -EBUSY, "server",
                                       "storage '%s': " MSG(KERNEL_REACHES_SERVER,
                                                            "the kernel already reaches this server at %s, where it "
                                                            "does not get export '%s': export it to that network, too"),
                                       n->fs.storage, m->addr, n->export_path);
        remember_mount(n, m);
        return 0;
}

static int nfs_activate_storage(void *self, STORAGED_ERR)
{
        Nfs *n = self;
        AUTO(mount_info_deinit) MountInfo m = { 0 };
        bool was_mounted, was_there;
        int r;

        /* First check the server and the export, with a timeout: mount(2) of a dead server blocks for minutes. */
        r = check_server(n, err);
        if (r != 0)
                return r < 0 && !is_slow(n) ? r : netstore_activate(n, err);
        r = find_fresh_mount(n, &m, err);
        if (r < 0)
                return r;
        was_mounted = r == 1;
        was_there = was_mounted || access(n->fs.path, F_OK) == 0;
        if (!was_mounted) {
                r = mount_export(&n->fs, n->fs.path, err);
                if (r < 0)
                        return r;
                if (mount_find(MOUNT_TABLE, n->fs.path, &m, NULL) == 1)
                        r = accept_new_mount(n, &m, err);
        }
        if (r >= 0)
                r = nfs_reach(&n->fs, FILESTORE_CONTROL | FILESTORE_DATA, err);
        if (r == 0)
                r = filestore_activate(&n->fs, err);
        if (r < 0 && !was_mounted)
                store_mount_undo(&n->fs, was_there);
        return r;
}

static int nfs_deactivate_storage(void *self, STORAGED_ERR)
{
        Nfs *n = self;
        AUTO(mount_info_deinit) MountInfo m = { 0 };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        filestore_release_mount(&n->fs);
        r = find_mount(n, false, &m, err);
        if (r <= 0)
                return r;
        r = link_check(&n->link, &why);
        if (r == -ETIMEDOUT || r == -ECONNREFUSED || r == -EHOSTUNREACH)
                return error_set(err, r,
                                 MSG(STORAGE_STAYS_MOUNTED_BECAUSE_UNMOUNTING,
                                     "storage '%s' stays mounted on '%s', because unmounting it now would hang: %s"),
                                 n->fs.storage, n->fs.path, why.text);
        r = mount_end(n->fs.path, &why);
        return r < 0 ? error_set(err, r, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason), n->fs.storage,
                                 why.text)
                     : 0;
}

static int begin_access(struct nfs_context *nfs, const LinkArgs *args, nfs_cb cb, void *userdata)
{
        return nfs_access2_async(nfs, args->path, cb, userdata);
}

static int take_access(struct nfs_context *nfs, int status, void *data, void *out)
{
        (void) nfs, (void) data;
        *(int *) out = status;
        return 0;
}

/* Asks the server, because the kernel caches its rights. Only a clear refusal counts. */
static bool refuses_writes(Nfs *n, const char *dir)
{
        char path[TREE_PATH_MAX + 1];
        int rights = W_OK;

        (void) snprintf(path, sizeof(path), "/%s", dir);
        return link_call(&n->link, begin_access, &(LinkArgs) { .path = path }, take_access, &rights) == 0 &&
               !(rights & W_OK);
}

static int judge_mount(Nfs *n, const MountInfo *m, struct storaged_status *s, STORAGED_ERR)
{
        const char *disks = filestore_get_disk_dir(&n->fs);
        int r = check_mount(n, m, err);

        if (r == -ETIMEDOUT)
                return r;
        s->is_active = r == 0 && n->is_nested == n->was_nested;
        if (r == -ESTALE)
                (void) snprintf(s->reason, sizeof(s->reason), STALE_TEXT, n->fs.path);
        else if (!s->is_active) /* the kernel drops a stale submount silently, and shows the directory below it */
                (void) snprintf(s->reason, sizeof(s->reason),
                                "the nested export '%.60s' is gone: export it again, stop the guests, then disable and "
                                "enable the storage",
                                disks ?: "");
        else if (disks && mount_is_read_only(m))
                (void) snprintf(s->reason, sizeof(s->reason), FILESTORE_READ_ONLY);
        else if (disks && refuses_writes(n, disks))
                (void) snprintf(s->reason, sizeof(s->reason),
                                "READ_ONLY: " MSG(SERVER_NOT_LET_NODE_WRITE,
                                                  "the server does not let this node write to '%.100s': the export is "
                                                  "read-only, or has root_squash"),
                                disks);
        return 0;
}

/* Returns as check_server(). */
static int ask_status(Nfs *n, struct storaged_status *ret, STORAGED_ERR)
{
        AUTO(mount_info_deinit) MountInfo m = { 0 };
        struct storaged_error why = STORAGED_ERROR_INIT;
        struct storaged_status s = { .size = sizeof(s) };
        TreeSpace space = { 0 };
        int r;

        r = check_server(n, err);
        if (r == 0)
                r = open_libnfs_tree(n, err);
        if (r != 0)
                return r;
        r = n->fs.control->ops->space(n->fs.control, &space);
        if (r < 0)
                return error_set(
                        err, r,
                        "storage '%s': " MSG(CANNOT_GET_FREE_SPACE_EXPORT_NFS,
                                             "can't get the free space of export '%s' from NFS server '%s': %s"),
                        n->fs.storage, n->export_path, n->server.remote.name, strerror(-r));
        s.total_bytes = space.total_bytes;
        s.avail_bytes = space.avail_bytes;
        s.used_bytes = space.used_bytes;
        r = find_mount(n, true, &m, &why);
        if (r == 1 && judge_mount(n, &m, &s, err) < 0)
                return -ETIMEDOUT;
        if (r == 0)
                tell_not_mounted(n, s.reason, sizeof(s.reason));
        else if (r < 0)
                (void) snprintf(s.reason, sizeof(s.reason), "%.*s", (int) sizeof(s.reason) - 1, why.text);
        s.size = ret->size;
        *ret = s;
        return 0;
}

static int nfs_status(void *self, struct storaged_status *ret, STORAGED_ERR)
{
        Nfs *n = self;
        int r = ask_status(n, ret, err);

        if (r == -ETIMEDOUT)
                netstore_measure(&n->net);
        if (r == NFS_E_MOUNT_ONLY)
                r = netstore_status(n, ret, err);
        if (r < 0 || !ret->is_active || ret->reason[0])
                return r;
        if (wait_now_ms() < n->reconnect_ms)
                (void) snprintf(ret->reason, sizeof(ret->reason), "only the existing mount works: %.220s",
                                n->link_error.text);
        else if (nfs_check_locks(&n->fs, NULL) < 0)
                (void) snprintf(ret->reason, sizeof(ret->reason), LOCKS_CODE ": %.230s", n->locks_error.text);
        return r;
}

/*
 * Uses the file number of the export's root. Two servers with the same name differ by that or by the mark. Marks are
 * looked up with libnfs, so the node needn't have mounted the export.
 */
static int nfs_identify(void *self, const struct storaged_identify_spec *spec, struct storaged_identity *ret,
                        STORAGED_ERR)
{
        struct storaged_identity id = { .size = ret->size, .kind = "nfs-export" };
        struct storaged_error why = STORAGED_ERROR_INIT;
        bool is_change = spec->mark == STORAGED_MARK_WRITE || spec->mark == STORAGED_MARK_REMOVE;
        char root[] = "/";
        LinkStat st = { .path = root };
        Nfs *n = self;
        int r = check_server(n, err);

        if (r != 0)
                return r < 0 ? r : netstore_identify(n, spec, ret, err);
        r = is_change ? open_trees(n, FILESTORE_CHANGE, err) : open_libnfs_tree(n, err);
        if (r < 0)
                return r;
        r = link_stat_many(&n->link, &st, 1);
        if (r >= 0)
                r = st.status;
        if (r < 0)
                return error_set(err, r,
                                 "storage '%s': " MSG(CANNOT_READ_ROOT_EXPORT_NFS_SERVER,
                                                      "can't read the root of export '%s' on NFS server '%s': %s"),
                                 n->fs.storage, n->export_path, n->server.remote.name, strerror(-r));
        r = filestore_mark(&n->fs, spec, &id.mark, &why);
        filestore_release_mount(&n->fs);
        if (r < 0 && r != -EROFS) /* a read-only export takes no mark, and is known by its id alone */
                return error_set_param(err, r, why.param, "%s", why.text);
        (void) snprintf(id.id, sizeof(id.id), "%.200s fileid %llu", n->export_path, (unsigned long long) st.st.nfs_ino);
        (void) snprintf(id.detail, sizeof(id.detail), "%.80s:%.80s at %.46s, NFSv%u", n->server.remote.name,
                        n->export_path, n->link.addr, n->link.version);
        *ret = id;
        return 0;
}

static int nfs_try_storage(void *self, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                           struct storaged_identity *ret_identity, STORAGED_ERR)
{
        const struct storaged_identify_spec no_mark = { .size = sizeof(no_mark) };
        AUTO(mount_info_deinit) MountInfo m = { 0 };
        Nfs *n = self;
        int r = check_server(n, err);

        if (r != 0)
                return r < 0 ? r : netstore_try(n, spec, ret, ret_identity, err);
        r = nfs_identify(n, &no_mark, ret_identity, err);
        if (r >= 0)
                r = find_mount(n, false, &m, err); /* something else may be mounted on its path */
        if (r >= 0 && spec->mark != STORAGED_MARK_LOOK)
                r = filestore_mount_for_trial(&n->fs, mount_export, err);
        return r < 0 ? r : filestore_try(&n->fs, spec, ret, &ret_identity->mark, err);
}

static int nfs_act(const struct storaged_host *host, void *self, const char *action, const struct storaged_config *args,
                   storaged_json_fn fn, void *userdata, STORAGED_ERR)
{
        const FencingCall call = { host, action, args, fn, userdata };
        Nfs *n = self;

        if (strcmp(action, "fence-probe") == 0 && n->server.needs_kernel)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(CANNOT_PROVE_FENCE_KERBEROS_TLS,
                                     "storage '%s' can't prove a fence with Kerberos or TLS: use power fencing"),
                                 n->fs.storage);
        if (strcmp(action, "fence-try") == 0)
                return nfs_fencing_try(&n->link, &n->fs, mount_writable, &call, err);
        return nfs_fencing_act(&n->link, &n->fs, &call, err);
}

/* --- scan */

typedef struct ScanRows {
        storaged_scan_fn fn;
        void *userdata;
} ScanRows;

static int give_row(void *userdata, const char *path, const char *clients)
{
        const ScanRows *rows = userdata;
        const struct storaged_pair pairs[] = { { "path", path }, { "options", clients } };

        return rows->fn(rows->userdata, pairs, 2);
}

/* With NFSv4, the directories of the server's root are its exports. Who may mount them is unknown. */
static int give_directory(void *userdata, const char *name, const TreeAttr *attr)
{
        char path[TREE_NAME_MAX + 1];

        if (attr->type != TREE_DIR)
                return 0;
        (void) snprintf(path, sizeof(path), "/%s", name);
        return give_row(userdata, path, "");
}

static int scan_v4_root(Server *s, ScanRows *rows, STORAGED_ERR)
{
        AUTO(link_deinit) Link link = LINK_INIT(s, "/");
        AUTO(tree_freep) Tree *tree = NULL;
        int r;

        s->version = 4;
        r = link_open(&link, err);
        if (r < 0)
                return r;
        r = nfs_tree_new(&link, &tree);
        if (r < 0)
                return error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        r = tree->ops->list(tree, "", 0, give_directory, rows);
        return r < 0 ? error_set(err, r,
                                 MSG(CANNOT_LIST_NFSV4_ROOT_NFS_SERVER,
                                     "can't list the NFSv4 root of NFS server '%s': %s"),
                                 s->remote.name, strerror(-r))
                     : r;
}

static int scan_port(const struct storaged_config *args, const char *key, uint16_t *ret, STORAGED_ERR)
{
        const char *value = storaged_config_get(args, key);
        long n = value ? strtol(value, NULL, 10) : 0;

        if (n < 0 || n > 65535)
                return error_set_param(err, -EINVAL, key,
                                       MSG(INVALID_USE_NUMBER, "invalid %s %s: use a number from 1 to 65535"), key,
                                       value);
        *ret = (uint16_t) n;
        return 0;
}

static int nfs_scan(const struct storaged_host *host, const struct storaged_config *args, storaged_scan_fn fn,
                    void *userdata, STORAGED_ERR)
{
        AUTO(server_deinit) Server s = { 0 };
        struct storaged_error second = STORAGED_ERROR_INIT;
        ScanRows rows = { .fn = fn, .userdata = userdata };
        int r, k;

        r = server_init(&s, host, storaged_config_get(args, "server"), NULL, err);
        if (r == 0)
                r = scan_port(args, "port", &s.port, err);
        if (r == 0)
                r = scan_port(args, "mountport", &s.mount_port, err);
        if (r < 0)
                return r;
        if (!s.mount_port && portmap_is_silent(&s))
                return scan_v4_root(&s, &rows, err);
        r = exports_list(&s, wait_now_ms() + WAIT_SILENCE_MS, give_row, &rows, err);
        if (r != -ECONNREFUSED && r != -EPROTONOSUPPORT)
                return r;
        /* Without portmapper or MOUNT service it may be an NFSv4 server, whose exports are directories. */
        k = scan_v4_root(&s, &rows, &second);
        if (k == -ETIMEDOUT)
                return error_set_param(err, k, second.param, "%s", second.text);
        return k == -ECONNREFUSED ? r : k;
}

static const struct storaged_property scan_params[] = {
        { .name = "server",
          .type = STORAGED_PROPERTY_STRING,
          .flags = STORAGED_PROPERTY_REQUIRED,
          .format = "storage-server",
          .description = "Name or address of the NFS server." },
        { .name = "port",
          .type = STORAGED_PROPERTY_INTEGER,
          .min = 1,
          .max = 65535,
          .description = "Port of the NFS service; default 2049." },
        { .name = "mountport",
          .type = STORAGED_PROPERTY_INTEGER,
          .min = 1,
          .max = 65535,
          .description = "Port of the MOUNT service, for servers without a portmapper." },
        { 0 },
};

static const char *const scan_columns[] = { "path", "options", NULL };

static const struct storaged_scan scan_schema = { .params = scan_params, .columns = scan_columns, .key_padding = 1 };

/* --- what it is */

#define FIXED STORAGED_PROPERTY_FIXED
#define REQUIRED STORAGED_PROPERTY_REQUIRED

static const struct storaged_property properties[] = {
        { .name = "export", .flags = FIXED | REQUIRED },
        { .name = "path", .flags = FIXED | REQUIRED },
        { .name = "server", .flags = FIXED | REQUIRED },
        { .name = "snapshot-as-volume-chain", .flags = FIXED },
        { .name = "bwlimit" },
        { .name = "content" },
        { .name = "content-dirs" },
        { .name = "create-base-path" },
        { .name = "create-subdirs" },
        { .name = "disable" },
        { .name = "format" },
        { .name = "max-protected-backups" },
        { .name = "mkdir" },
        { .name = "nodes" },
        { .name = "options", .flags = STORAGED_PROPERTY_MOUNT },
        { .name = "preallocation" },
        { .name = "prune-backups" },
        { 0 },
};

static const struct storaged_field form[] = {
        { .property = "server" },  { .property = "export", .scan = "nfs", .column = "path", .params = "server=server" },
        { .property = "storage" }, { .property = "content" },
        { .property = "nodes" },   { 0 },
};

static const struct storaged_traits traits = {
        .size = sizeof(traits),
        .flags = STORAGED_TRAIT_CONTENT_DIRS | STORAGED_TRAIT_LOOSE_FILES | STORAGED_TRAIT_MOUNTED |
                 STORAGED_TRAIT_TRIAL_WRITE | STORAGED_TRAIT_SECTOR_SIZES | STORAGED_TRAIT_HOST_STREAMS |
                 STORAGED_TRAIT_VOLUME_LOCKS,
        .location = "{path}",
        .source = "export server",
        .no_holes_options = "vers=3 vers=4.0 vers=4.1",
        .revoke_remedy = MSG(REMOVE_ALL_ADDRESSES_NODE_EXPORT,
                             "remove all addresses of that node from the export on the server"),
};

static struct storaged_plugin nfs_plugin = {
        .name = "nfs",
        .version = "1.0",
        .summary = "Exports of an NFS server",
        .flags = STORAGED_PLUGIN_PROBED | STORAGED_PLUGIN_STREAMS_UPLOAD,
        .naming = STORAGED_NAMING_FILE,
        .sharing = STORAGED_SHARED_ALWAYS,
        .contents = STORAGED_CONTENT_BACKUP | STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_IMPORT | STORAGED_CONTENT_ISO |
                    STORAGED_CONTENT_ROOTDIR | STORAGED_CONTENT_SNIPPETS | STORAGED_CONTENT_VZTMPL,
        .default_contents = STORAGED_CONTENT_IMAGES,
        .formats = STORAGED_FORMAT_RAW | STORAGED_FORMAT_QCOW2 | STORAGED_FORMAT_VMDK,
        .default_format = STORAGED_FORMAT_RAW,
        .properties = properties,
        .form = form,
        .features = filestore_features_no_subvol,
        .traits = &traits,
        .scan_schema = &scan_schema,

        .check_config = nfs_check_config,
        .scan = nfs_scan,
        .start = nfs_start,
        .stop = nfs_stop,
        .try_storage = nfs_try_storage,
        .activate_storage = nfs_activate_storage,
        .deactivate_storage = nfs_deactivate_storage,
        .status = nfs_status,
        .identify = nfs_identify,
        .actions = nfs_fencing_actions,
        .act = nfs_act,
        FILESTORE_OPERATIONS,
        /*
         * Servers require a client port below 1024. Without systemd, mount.nfs starts rpc.statd, which drops root
         * itself.
         */
        .capabilities = "CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER CAP_NET_BIND_SERVICE CAP_SETPCAP "
                        "CAP_SYS_ADMIN" FILESTORE_CAPABILITIES,
};

STORAGED_REGISTER(nfs_plugin)
