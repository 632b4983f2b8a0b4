/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The session with the metadata servers. A client of CephFS holds capabilities, and if it dies, others wait up to a
 * minute for them. A worker may be killed at any time, so each session has a name that its successor knows (node,
 * storage, and the number of a locked file). The successor first has the servers end the old session
 * (CEPH_RECLAIM_RESET). Invariant: a name belongs to the only running process that holds the lock of its number.
 *
 * Calls on a session have no timeout, so all of them run under the watch (docs/dev/decisions/0016).
 */
#include "base/message.h"
#include "cephfs/cephfs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "common-ceph/ceph-mon.h"
#include "base/str.h"
#include "wire/json-rows.h"

#define N_SLOTS 32
#define SESSION_NAME_MAX 1024
/* An attribute that a client must always ask the servers for: the total size of all files below. */
#define ASKS_THE_SERVER "ceph.dir.rbytes"

/* --- why there is no answer */

/* Counts the active metadata servers of the file system, and those of them that are late. */
static void count_servers(json_object *map, const char *name, size_t *ret_active, size_t *ret_late)
{
        json_object *all = json_get(map, "filesystems");
        size_t n = json_count_rows(all);

        *ret_active = *ret_late = 0;
        for (size_t i = 0; i < n; i++) {
                json_object *mds = json_get(json_object_array_get_idx(all, i), "mdsmap");
                const char *found = json_get_string(mds, "fs_name");

                if (name && (!found || strcmp(found, name) != 0))
                        continue;
                if (!json_object_is_type(json_get(mds, "info"), json_type_object))
                        continue;
                json_object_object_foreach (json_get(mds, "info"), gid, info) {
                        const char *state = json_get_string(info, "state");

                        (void) gid;
                        *ret_active += state && strcmp(state, "up:active") == 0;
                        *ret_late += json_get(info, "laggy_since") != NULL;
                }
        }
}

static void look_at_servers(CephCluster *c, char *ret, size_t size)
{
        const CephFs *f = (const CephFs *) c;
        AUTO_JSON *map = NULL;
        size_t active = 0, late = 0;

        if (ceph_mon(c, &map, NULL, "fs dump", NULL) >= 0)
                count_servers(map, f->name, &active, &late);
        if (active == 0)
                (void) snprintf(
                        ret, size,
                        PUBLIC_MSG(CEPH_MDS_DOWN, "mds down: no metadata server of file system '%s' is active", name),
                        f->name ? f->name : MSG(THE_FIRST, "(the first)"));
        else
                (void) snprintf(ret, size, "mds silent: no answer, although %zu metadata server%s reported as active%s",
                                active, active == 1 ? " is" : "s are",
                                late ? MSG(BUT_MONITORS_MISS_BEACONS, " (but the monitors miss its beacons)") : "");
}

/* look_at_servers() gets from the cluster to its CephFs. */
_Static_assert(offsetof(CephFs, cluster) == 0, "cluster is the first member");

static void nudge_servers(void *userdata)
{
        CephFs *f = userdata;

        cephfs_nudge_ask(&f->nudge);
}

/* --- configuration */

static char *absolute_of(const char *subdir)
{
        char *text = NULL;

        if (!subdir || !*subdir)
                return strdup("/");
        (void) str_printf(&text, "%s%s", subdir[0] == '/' ? "" : "/", subdir);
        return text;
}

int cephfs_init(CephFs *f, const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR)
{
        const char *name = storaged_config_get(config, "fs-name");
        int r;

        f->slot = -EBADF;
        r = ceph_cluster_init(&f->cluster, host, config, err);
        if (r < 0)
                return r;
        f->cluster.caps = CEPHFS_CAPS;
        f->cluster.look = look_at_servers;
        f->nudge = (CephNudge) CEPH_NUDGE_INIT;
        f->cluster.watch.slow = nudge_servers;
        f->cluster.watch.slow_userdata = f;
        f->name = name && *name ? strdup(name) : NULL;
        f->cluster.file_system = f->name;
        f->subdir = absolute_of(storaged_config_get(config, "subdir"));
        return !f->subdir || (name && *name && !f->name) ? error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"))
                                                         : 0;
}

void cephfs_deinit(CephFs *f)
{
        cephfs_disconnect(f);
        if (f->cluster.host)
                ceph_cluster_deinit(&f->cluster);
        free(f->name);
        free(f->subdir);
        if (f->slot >= 0)
                (void) close(f->slot);
        *f = (CephFs) { .slot = -EBADF };
}

/* --- the session */

int cephfs_fail(CephFs *f, int code, STORAGED_ERR, const char *what)
{
        if (code == -ENOTCONN || code == -ESHUTDOWN || code == -ETIMEDOUT || code == -ESTALE)
                f->cluster.is_stale = true;
        return ceph_fail(&f->cluster, code, err, "%s", what);
}

void cephfs_disconnect(CephFs *f)
{
        if (!f->session)
                return;
        /* Waits for the servers' answer. */
        CEPH_WATCH(&f->cluster.watch, CEPH_SHORT_MS,
                   ACTION_MSG(TO_END_SESSION_METADATA_SERVERS, "end the session with the metadata servers"));
        cephfs_nudge_end(&f->nudge);
        ceph_shutdown(TAKE(f->session));
}

/* Returns the locked file of that number, and the name of its session. -EWOULDBLOCK: a running worker has it. */
static int lock_slot(const CephCluster *c, unsigned number, int flags, char ret[static SESSION_NAME_MAX])
{
        AUTO(fclosep) FILE *id = NULL;
        AUTO(closep) int fd = -EBADF;
        char machine[40] = "", path[512];

        (void) snprintf(path, sizeof(path), "%s/cephfs-%s.%u", c->host->run_dir, c->storage, number);
        fd = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW | flags, 0600);
        if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0)
                return -errno;
        id = fopen("/etc/machine-id", "re");
        if (!id || !fgets(machine, sizeof(machine), id))
                machine[0] = '\0'; /* then the node's name must be unique */
        machine[strcspn(machine, "\n")] = '\0';
        (void) snprintf(ret, SESSION_NAME_MAX, "storaged:%s:%s:%s:%s:%u", machine, c->host->node, c->host->run_dir,
                        c->storage, number);
        return TAKE_FD(fd);
}

/* Locks the lowest free number until this process exits, and returns the name of its session. */
static int take_slot(CephFs *f, char ret[static SESSION_NAME_MAX], STORAGED_ERR)
{
        const CephCluster *c = &f->cluster;

        for (unsigned i = 0; i < N_SLOTS; i++) {
                int r = lock_slot(c, i, O_CREAT, ret);

                if (r == -EWOULDBLOCK)
                        continue;
                if (r < 0)
                        return error_set(
                                err, r,
                                "storage '%s': " MSG(CANNOT_CREATE_LOCK_FILE, "can't create a lock file in %s: %s"),
                                c->storage, c->host->run_dir, strerror(-r));
                f->slot = r;
                return 0;
        }
        return error_set(err, -EAGAIN,
                         "storage '%s': " MSG(ALREADY_USED_WORKERS_NODE,
                                              "it is already used by %u workers on this node; try again later"),
                         c->storage, N_SLOTS);
}

/* libcephfs waits forever for a file system that doesn't exist. */
static int check_name(CephFs *f, STORAGED_ERR)
{
        AUTO_JSON *all = NULL;
        char names[256] = "";
        size_t n, used = 0;
        int r = ceph_mon(&f->cluster, &all, err, "fs ls", NULL);

        if (r < 0)
                return r;
        n = json_count_rows(all);
        if (n == 0)
                return error_set(
                        err, -ENOENT,
                        "storage '%s': " MSG(CEPH_CLUSTER_NO_FS_NONE_CLIENT,
                                             "the Ceph cluster has no file system, or none that client.%s may see"),
                        f->cluster.storage, f->cluster.user);
        if (!f->name || ceph_json_find(all, "name", f->name))
                return 0;
        for (size_t i = 0; i < n && used < sizeof(names); i++)
                used += (size_t) snprintf(names + used, sizeof(names) - used, "%s%s", i ? ", " : "",
                                          json_get_string(json_object_array_get_idx(all, i), "name"));
        return error_set_param(err, -ENOENT, "fs-name",
                               "storage '%s': " PUBLIC_MSG(CEPH_NO_FILE_SYSTEM,
                                                           "the Ceph cluster has no file system '%s'; it has: %s", name,
                                                           text),
                               f->cluster.storage, f->name, names);
}

static void shutdown_sessionp(struct ceph_mount_info **session)
{
        if (*session)
                ceph_shutdown(*session);
}

static void end_old_session(struct ceph_mount_info *s, const char *name)
{
        (void) ceph_start_reclaim(s, name, CEPH_RECLAIM_RESET); /* fails if there is no old session, which is fine */
        ceph_finish_reclaim(s);
}

/* A dead worker may have had another number than its successor, because the lower ones were taken at the time. */
static void end_orphaned_sessions(const CephFs *f, struct ceph_mount_info *s)
{
        for (unsigned i = 0; i < N_SLOTS; i++) {
                char name[SESSION_NAME_MAX];
                AUTO(closep) int fd = lock_slot(&f->cluster, i, 0, name);

                if (fd >= 0)
                        end_old_session(s, name);
        }
}

static int begin_session(CephFs *f, const char *name, STORAGED_ERR)
{
        AUTO(shutdown_sessionp) struct ceph_mount_info *s = NULL;
        int r = ceph_create_from_rados(&s, f->cluster.rados);

        if (r >= 0)
                r = ceph_init(s);
        if (r < 0)
                return cephfs_fail(
                        f, r, err,
                        ACTION_MSG(TO_PREPARE_SESSION_METADATA_SERVERS, "prepare a session with the metadata servers"));
        end_old_session(s, name);
        end_orphaned_sessions(f, s);
        ceph_set_uuid(s, name);
        r = ceph_mount(s, f->subdir);
        if (r == -ENOENT || r == -ENOTDIR)
                return error_set_param(err, r, "subdir",
                                       "storage '%s': " PUBLIC_MSG(CEPH_NO_DIRECTORY,
                                                                   "the Ceph file system has no directory '%s'", path),
                                       f->cluster.storage, f->subdir);
        if (r < 0) /* -ENXIO: no server is up */
                return cephfs_fail(
                        f, r == -ENXIO ? -ETIMEDOUT : r, err,
                        ACTION_MSG(TO_START_SESSION_METADATA_SERVERS, "start a session with the metadata servers"));
        f->session = TAKE(s);
        cephfs_nudge_begin(&f->nudge, f->cluster.rados, f->subdir);
        return 0;
}

static int connect_session(CephFs *f, STORAGED_ERR)
{
        char name[SESSION_NAME_MAX];
        int r = 0;

        if (f->cluster.is_stale)
                cephfs_disconnect(f);
        if (f->session)
                return 0;
        r = ceph_cluster_connect(&f->cluster, err);
        if (r >= 0)
                r = check_name(f, err);
        if (r < 0)
                return r;
        if (f->slot >= 0)
                (void) close(f->slot);
        f->slot = -EBADF;
        r = take_slot(f, name, err);
        return r < 0 ? r : begin_session(f, name, err);
}

static int ask_server(CephFs *f, STORAGED_ERR)
{
        char text[32];
        struct ceph_statx root;
        int r = ceph_getxattr(f->session, "/", ASKS_THE_SERVER, text, sizeof(text));

        /* A session keeps its directory when that is removed. A new one finds what has that name now. */
        if (r >= 0)
                r = ceph_statx(f->session, "/", &root, CEPH_STATX_NLINK, AT_SYMLINK_NOFOLLOW);
        if (r >= 0 && root.stx_nlink == 0)
                r = -ESTALE;
        return r < 0 ? cephfs_fail(
                               f, r, err,
                               ACTION_MSG(TO_GET_ANSWER_METADATA_SERVERS, "get an answer from the metadata servers"))
                     : 0;
}

int cephfs_check(CephFs *f, unsigned limit_ms, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        bool was_there = f->session != NULL;
        int r;

        CEPH_WATCH(&f->cluster.watch, limit_ms, ACTION_MSG(TO_REACH_METADATA_SERVERS, "reach the metadata servers"));
        r = connect_session(f, &why);
        if (r >= 0)
                r = ask_server(f, &why);
        if (r < 0 && was_there && f->cluster.is_stale) { /* this client was fenced meanwhile: reconnect as a new one */
                r = connect_session(f, &why);
                if (r >= 0)
                        r = ask_server(f, &why);
        }
        return r < 0 ? error_set_param(err, r, why.param, "%s", why.text) : 0;
}
