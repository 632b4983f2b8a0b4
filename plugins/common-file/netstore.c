/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements network storages that are accessed only through their mount, for both control operations and data. Each
 * operation first probes the mount in a thread, so a dead server costs a few seconds and doesn't hang the worker. The
 * server is contacted directly only before mounting, and to explain a failure.
 *
 * A mount that works is used as it is, whoever made it. Nothing is unmounted lazily or by force, because a guest that
 * still runs on the mount would go unnoticed. A failed activation leaves no new mount.
 */
#include "common-file/netstore.h"

#include <fcntl.h>
#include <sys/file.h>

#include "base/clock.h"
#include "base/str.h"
#include "base/try.h"
#include "common-file/store.h"

/*
 * The time allowed for finding out why a mount has failed. Together with WAIT_SILENCE_MS, it must stay below the
 * daemon's timeout for a status request.
 */
#define EXPLAIN_MS 500u
#define BUSY_MS 8000u /* operations other than status can wait longer for a mount that guests keep busy */
#define SLOW_MS 1000u
#define MEASURE_MS 100u
#define ANSWER_MS 300u
#define SCAN_MS 10000u

static const NetStoreKind *kind_of(const NetStore *n)
{
        return (const NetStoreKind *) n->files.kind;
}

static void forget_mount(NetStore *n)
{
        filestore_release_mount(&n->files);
        mount_probe_drop(&n->probe);
        n->n_slow = 0;
        mount_info_deinit(&n->mount);
}

void netstore_deinit(NetStore *n)
{
        forget_mount(n);
        filestore_deinit(&n->files);
        free(n->source);
}

static int name_storage(const NetStore *n, int r, const struct storaged_error *why, STORAGED_ERR)
{
        return r < 0 ? error_set_param(err, r, why->param, PUBLIC_MSG(ON_STORAGE, "storage '%s': %s", storage, reason),
                                       n->files.storage, why->text)
                     : r;
}

static int check_server(NetStore *n, unsigned wait_ms, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        return name_storage(n, kind_of(n)->ping(n, wait_now_ms() + wait_ms, &why), &why, err);
}

/*
 * Looks up the mount at the storage's path. Returns 1 and sets n->mount, or 0 if nothing is mounted. A foreign mount is
 * an error.
 */
static int find_mount(NetStore *n, bool may_trigger, STORAGED_ERR)
{
        AUTO(mount_info_deinit) MountInfo m = { 0 };
        int r = store_mount_find(&n->files, may_trigger, &m, err);

        if (r <= 0 || m.id != n->mount.id || !str_eq(m.source, n->mount.source))
                forget_mount(n);
        if (r <= 0)
                return r;
        if (!n->mount.source && !kind_of(n)->is_ours(n, &m))
                return error_set_param(
                        err, -EBUSY, "path",
                        "storage '%s': '%s' (%s) is mounted on '%s', not '%s': unmount it, or choose another path",
                        n->files.storage, m.source, m.type, n->files.path, n->source);
        mount_info_deinit(&n->mount);
        n->mount = m;
        m = (MountInfo) { 0 };
        return 1;
}

/*
 * Explains why the mount has failed with `code`. Returns -ESTALE if the storage should be mounted again. The other
 * errors make the storage unresponsive.
 */
static int explain_failure(NetStore *n, int code, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const FileStore *fs = &n->files;
        int r = check_server(n, EXPLAIN_MS, &why);

        if (r < 0 && r != -ETIMEDOUT)
                return error_set(err, -EHOSTDOWN, "%s", why.text);
        if (r < 0 || code == -EINPROGRESS)
                return error_set(
                        err, -ETIMEDOUT,
                        "storage '%s': " MSG(
                                NOT_ANSWER_MOUNT,
                                "'%s' does not answer on its mount: check the server, its load and the network"),
                        fs->storage, n->source);
        if (!kind_of(n)->is_stale(n, code))
                return error_set(err, -EHOSTDOWN, "storage '%s': '%s' fails with \"%s\": %s", fs->storage, n->source,
                                 strerror(-code), kind_of(n)->if_failing);
        return error_set(err, -ESTALE,
                         "storage '%s': " MSG(MOUNT_STALE_IF_LASTS_STOP_GUESTS,
                                              "the mount on '%s' is stale (%s): if that lasts, stop the guests and "
                                              "programs that use it on this node, and storaged mounts it again"),
                         fs->storage, fs->path, strerror(-code));
}

/* A mount counts as slow after two late answers in a row. A single late answer may just be the end of an outage. */
bool netstore_is_slow(const NetStore *n)
{
        return n->n_slow >= 2;
}

/*
 * Probes the mount and updates n->space. For a slow mount it does not wait, and keeps the previous result until the
 * running probe is overdue.
 */
static int probe(NetStore *n, unsigned wait_ms)
{
        MountAnswer answer;
        int r = mount_probe(&n->probe, n->files.path, netstore_is_slow(n) ? 0 : wait_ms, &answer);

        if (r == -EINPROGRESS && !mount_probe_is_overdue(n->probe))
                return netstore_is_slow(n) ? 0 : r;
        n->n_slow = r >= 0 && answer.usec > SLOW_MS * USEC_PER_MSEC ? n->n_slow + 1 : 0;
        if (r >= 0)
                n->space = tree_local_space_of(&answer.space);
        return r;
}

void netstore_measure(NetStore *n)
{
        if (check_server(n, MEASURE_MS, NULL) >= 0 && find_mount(n, false, NULL) > 0 && probe(n, 0) >= 0)
                (void) probe(n, 0);
}

bool netstore_answers(NetStore *n)
{
        if (find_mount(n, false, NULL) <= 0 || (n->probe && probe(n, 0) == -EINPROGRESS))
                return false;
        return probe(n, ANSWER_MS) >= 0;
}

/* As find_mount(), but the mount must also answer. */
static int find_live_mount(NetStore *n, unsigned wait_ms, STORAGED_ERR)
{
        uint64_t deadline_ms = wait_now_ms() + wait_ms;
        int r = find_mount(n, false, err);

        if (r <= 0)
                return r;
        r = probe(n, wait_ms);
        if (r < 0 && r != -EINPROGRESS) /* retry: the failed request may date from an outage that is over */
                r = probe(n, (unsigned) wait_left_ms(deadline_ms));
        if (r < 0) {
                filestore_release_mount(&n->files);
                return explain_failure(n, r, err);
        }
        return 1;
}

static int fail_not_mounted(NetStore *n, STORAGED_ERR)
{
        TRY(check_server(n, WAIT_SILENCE_MS, err));
        return error_set(
                err, -ENOTCONN,
                MSG(STORAGE_NOT_MOUNTED_STATUS, "storage '%s' is not mounted on '%s': `pvesm status` says why"),
                n->files.storage, n->files.path);
}

int netstore_reach(FileStore *fs, unsigned planes, STORAGED_ERR)
{
        NetStore *n = (NetStore *) fs;
        int r;

        (void) planes;
        if (TRY(find_live_mount(n, BUSY_MS, err)) == 0)
                return fail_not_mounted(n, err);
        r = filestore_take_mount(fs, n->mount.id, err);
        fs->control = fs->data;
        return r;
}

/* Makes the storage degraded if it lacks a part. A slow mount is not asked, because a status must not wait for it. */
static void report_missing_part(NetStore *n, struct storaged_status *ret)
{
        const FileStoreKind *kind = n->files.kind;
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (!kind->check_parts)
                return;
        if (!netstore_is_slow(n)) {
                (void) kind->check_parts(&n->files, &why); /* `why` stays empty if nothing is missing */
                (void) snprintf(n->missing_part, sizeof(n->missing_part), "%.239s", why.text);
        }
        if (n->missing_part[0])
                (void) snprintf(ret->reason, sizeof(ret->reason), "PART_MISSING: %s", n->missing_part);
}

int netstore_status(void *self, struct storaged_status *ret, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        NetStore *n = self;
        int r;

        filestore_release_mount(&n->files); /* our open descriptor would keep others from unmounting */
        r = find_live_mount(n, n->probe ? EXPLAIN_MS : WAIT_SILENCE_MS, &why);
        if (r == 0)
                r = check_server(n, WAIT_SILENCE_MS, &why);
        if (r < 0 && r != -ESTALE && r != -EBUSY)
                return error_set_param(err, r, why.param, "%s", why.text);
        ret->is_active = r > 0;
        if (!ret->is_active) {
                (void) snprintf(ret->reason, sizeof(ret->reason), "%.255s", r < 0 ? why.text : "not mounted yet");
                return 0;
        }
        ret->total_bytes = n->space.total_bytes;
        ret->avail_bytes = n->space.avail_bytes;
        ret->used_bytes = n->space.used_bytes;
        if (filestore_get_disk_dir(&n->files) && mount_is_read_only(&n->mount))
                (void) snprintf(ret->reason, sizeof(ret->reason), FILESTORE_READ_ONLY);
        report_missing_part(n, ret);
        return 0;
}

/* --- mounting the storage, and replacing a stale mount */

/*
 * Takes the storage's mount lock, and returns its descriptor. Tasks have their own workers, and two workers would
 * otherwise mount on top of each other.
 */
static int lock_mount(const FileStore *fs, STORAGED_ERR)
{
        AUTO(closep) int fd = -EBADF;
        char path[TREE_PATH_MAX];

        (void) snprintf(path, sizeof(path), "%s/mount-%s.lock", fs->host->run_dir, fs->storage);
        fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        if (fd < 0 || flock(fd, LOCK_EX) < 0)
                return error_set(err, -errno, "storage '%s': " MSG(CANNOT_LOCK, "can't lock %s: %s"), fs->storage, path,
                                 strerror(errno));
        return TAKE_FD(fd);
}

/* Like find_live_mount(), but unmounts a stale mount that nothing uses, and triggers an automount. */
static int find_fresh_mount(NetStore *n, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const FileStore *fs = &n->files;
        int r = find_live_mount(n, BUSY_MS, &why);

        if (r == -ESTALE && mount_end(fs->path, NULL) == 0)
                fs->host->log(fs->host->handle, STORAGED_LOG_WARNING, "the mount on '%s' was stale; mounting it again",
                              fs->path);
        else if (r != 0)
                return r < 0 ? error_set_param(err, r, why.param, "%s", why.text) : r;
        TRY(check_server(n, WAIT_SILENCE_MS, err));
        return find_mount(n, true, err);
}

int netstore_activate(void *self, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        NetStore *n = self;
        FileStore *fs = &n->files;
        AUTO(closep) int lock = lock_mount(fs, err);
        bool is_new, was_there;
        int r;

        if (lock < 0)
                return lock;
        is_new = TRY(find_fresh_mount(n, err)) == 0;
        was_there = !is_new || access(fs->path, F_OK) == 0;
        if (is_new) {
                TRY(store_fault(fs, "activate.before-mount", err));
                TRY(name_storage(n, kind_of(n)->mount(fs, fs->path, &why), &why, err));
        }
        r = netstore_reach(fs, FILESTORE_CONTROL, err);
        if (r == 0)
                r = filestore_activate(fs, err);
        if (r < 0 && is_new)
                store_mount_undo(fs, was_there);
        return r;
}

int netstore_deactivate(void *self, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        NetStore *n = self;
        int r = find_mount(n, false, err);

        if (r <= 0)
                return r;
        filestore_release_mount(&n->files);
        r = find_live_mount(n, BUSY_MS, &why);
        if (r < 0 && n->probe)
                return error_set(err, r,
                                 MSG(STAYS_MOUNTED_BECAUSE_UNMOUNTING,
                                     "%s; it stays mounted, because unmounting it now would hang"),
                                 why.text);
        return name_storage(n, mount_end(n->files.path, &why), &why, err);
}

/* --- checking whether the nodes see the same storage */

static int mount_for_trial(NetStore *n, STORAGED_ERR)
{
        FileStore *fs = &n->files;
        int r;

        forget_mount(n);
        r = check_server(n, WAIT_SILENCE_MS, err);
        if (r == 0)
                r = filestore_mount_for_trial(fs, kind_of(n)->mount, err);
        fs->control = fs->data;
        return r;
}

/*
 * Fills in the storage's identity. A mount has no ID that is the same on all nodes, so only a probe file that one node
 * writes and the others find proves that they share the storage.
 */
static void describe(const NetStore *n, uint32_t mark, struct storaged_identity *ret)
{
        *ret = (struct storaged_identity) { .size = ret->size, .mark = mark };
        (void) snprintf(ret->kind, sizeof(ret->kind), "%s", kind_of(n)->identity);
        (void) snprintf(ret->detail, sizeof(ret->detail), "%s", n->source);
}

int netstore_identify(void *self, const struct storaged_identify_spec *spec, struct storaged_identity *ret,
                      STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        uint32_t mark = STORAGED_MARK_NONE;
        NetStore *n = self;
        bool uses_mount = TRY(find_mount(n, false, err)) > 0;
        int r;

        if (uses_mount && spec->mark == STORAGED_MARK_WRITE && kind_of(n)->has_password)
                uses_mount = !kind_of(n)->has_password(n); /* only a new mount checks the password */
        TRY(uses_mount ? netstore_reach(&n->files, FILESTORE_CONTROL, err) : mount_for_trial(n, err));
        r = filestore_mark(&n->files, spec, &mark, &why);
        filestore_release_mount(&n->files);
        /*
         * Ignore -EROFS, because no test file can be written to a read-only storage, such as a library of ISO images.
         */
        if (r < 0 && r != -EROFS)
                return error_set(err, r, "%s", why.text);
        describe(n, mark, ret);
        return 0;
}

int netstore_try(void *self, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                 struct storaged_identity *ret_identity, STORAGED_ERR)
{
        uint32_t mark = STORAGED_MARK_NONE;
        NetStore *n = self;
        int r = find_mount(n, false, err);
        /*
         * Look for another node's probe file through the existing mount, if there is one. A server that has revoked our
         * access refuses new mounts, but may keep serving the existing ones.
         */
        bool uses_old = r > 0 && spec->mark == STORAGED_MARK_LOOK;

        if (r >= 0)
                r = uses_old ? netstore_reach(&n->files, FILESTORE_CONTROL, err) : mount_for_trial(n, err);
        if (r >= 0)
                r = filestore_try(&n->files, spec, ret, &mark, err);
        filestore_release_mount(&n->files);
        if (r >= 0)
                describe(n, mark, ret_identity);
        return r;
}

int netstore_run_scan(const Remote *server, const char *const *argv, int stdin_fd, const char *package,
                      struct storaged_proc_result *ret, STORAGED_ERR)
{
        const struct storaged_proc proc = { sizeof(proc), argv, stdin_fd, .stdout_fd = -1, .deadline_ms = SCAN_MS };
        int r;

        ret->size = sizeof(*ret);
        r = server->host->proc_run(server->host->handle, &proc, ret, err);
        if (r == -ENOENT)
                return error_set(
                        err, -ENOPKG,
                        MSG(MISSING_NODE_INSTALL_PACKAGE, "%s is missing on node '%s': install the package %s"),
                        argv[0], server->host->node, package);
        if (ret->timed_out)
                return error_set_param(
                        err, -ETIMEDOUT, "server",
                        MSG(SERVER_NOT_FINISH_SCAN,
                            "%s server '%s' did not finish the scan within %u s: check its load and its log"),
                        server->kind, server->name, SCAN_MS / 1000);
        return r;
}
