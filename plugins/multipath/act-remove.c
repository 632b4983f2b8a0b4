/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Removes a LUN from this node, in steps that the core combines (docs/dev/luns.md). All steps can be repeated
 * after a crash. The order is essential: first prevent that the map is created again, then flush and remove it, then
 * delete its paths, and only then unmap the LUN on the array. In any other order I/O may hang forever. We never wait
 * for the number of a dm device to vanish, because numbers are reused.
 */
#include <errno.h>
#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/message.h"
#include "base/str.h"
#include "multipath/actions.h"
#include "multipath/daemon.h"
#include "common/work.h"
#include "multipath/writers.h"

#define TOOL_DEADLINE_MS 15000
#define DELETE_DEADLINE_MS 30000
#define GONE_WAIT_MS 30000
#define DAEMON_ASK_MS 5000
#define POLL_USEC 100000
#define HCTLS_MAX 1024u
#define DAEMON_WAIT_MS 10000
#define CLAIM_DEADLINE_MS 15000

typedef struct ClaimedDisk {
        char dev[32];
} ClaimedDisk;

static int run_multipath(Act *a, const char *option, const char *name, struct storaged_proc_result *ret)
{
        const char *argv[] = { "multipath", option, name, NULL };
        struct storaged_proc proc = {
                .size = sizeof(proc), .argv = argv, .stdin_fd = -1, .stdout_fd = -1, .deadline_ms = TOOL_DEADLINE_MS
        };

        return a->host->proc_run(a->host->handle, &proc, ret, a->err);
}

static void hold_path(Act *a, const char *wwid, char ret[static PATH_MAX])
{
        (void) snprintf(ret, PATH_MAX, "%s/held", a->host->run_dir);
        (void) mkdir(ret, 0755);
        (void) snprintf(ret, PATH_MAX, "%s/held/%s", a->host->run_dir, wwid);
}

bool act_is_held(const Act *a, const char *wwid)
{
        char path[PATH_MAX];

        (void) snprintf(path, sizeof(path), "%s/held/%s", a->host->run_dir, wwid);
        return access(path, F_OK) == 0;
}

/* --- 3: prevent a new map */

int act_block(Act *a)
{
        AUTO(closep) int fd = -EBADF;
        struct storaged_proc_result result = { .size = sizeof(result) };
        char path[PATH_MAX];
        const char *wwid = NULL;
        int r = act_wwid(a, &wwid);

        if (r < 0)
                return r;
        hold_path(a, wwid, path);
        fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
        if (fd < 0)
                return error_set(a->err, -errno, "node %s: " MSG(CANNOT_CREATE, "can't create %s: %m"), a->host->node,
                                 path);
        r = run_multipath(a, "-w", wwid, &result);
        free(result.out);
        if (r == -ENOENT)
                return 0; /* without multipath-tools nobody creates a map */
        return r;         /* status 1: it was not in the list of WWIDs */
}

static int path_again(const char *dev)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        char command[64];

        (void) snprintf(command, sizeof(command), "del path %.31s", dev);
        (void) daemon_tell(command, DAEMON_ASK_MS, &why);
        (void) snprintf(command, sizeof(command), "add path %.31s", dev);
        return daemon_tell(command, DAEMON_ASK_MS, &why);
}

/* Undoes a removal that could not be completed: multipathd gets the paths back. */
int act_unblock(Act *a)
{
        struct storaged_proc_result result = { .size = sizeof(result) };
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *all = NULL;
        json_object *lun = NULL, *paths = NULL;
        char path[PATH_MAX];
        const char *wwid = NULL, *gone = storaged_config_get(a->args, "gone");
        bool is_gone;
        int r = act_wwid(a, &wwid);

        if (r < 0)
                return r;
        hold_path(a, wwid, path);
        (void) unlink(path); /* missing: already done */
        is_gone = gone && strcmp(gone, "1") == 0;
        /* If the LUN has returned meanwhile, multipathd needs it in its list to create a map. */
        r = run_multipath(a, is_gone ? "-w" : "-a", wwid, &result);
        free(result.out);
        a->err->text[0] = '\0';
        if (is_gone)
                return 0;
        if (act_find_lun(&(Act) { a->host, a->args, a->reply, &why }, &all, &lun) < 0 || *act_text(lun, "dm"))
                return 0;
        for (size_t i = 0; i < act_paths(lun, &paths); i++)
                (void) path_again(act_text(json_object_array_get_idx(paths, i), "dev"));
        return 0;
}

/* --- checks before the removal */

static bool has_map(json_object *lun)
{
        return *act_text(lun, "dm") != '\0';
}

/* Reads the current state of the LUN. Waits for multipathd if it is busy. */
static int find_settled(Act *a, json_object **ret_inventory, json_object **ret_lun)
{
        uint64_t end = work_now_ms() + DAEMON_WAIT_MS;

        for (;;) {
                AUTO_JSON *all = NULL;
                json_object *lun = NULL, *daemon = NULL;
                int r = act_find_lun(a, &all, &lun);

                if (r >= 0)
                        r = act_need_daemon(a, all, lun);
                if (r >= 0) {
                        a->err->text[0] = '\0';
                        *ret_inventory = TAKE(all);
                        *ret_lun = lun;
                }
                daemon = json_get(all, "multipathd");
                if (r != -EAGAIN || json_get_int(daemon, "absent", 0) || work_now_ms() >= end)
                        return r;
                if (a->host->progress(a->host->handle, 0, 0) != 0)
                        return error_set(a->err, -ECANCELED, "stopped");
                (void) usleep(POLL_USEC);
        }
}

/*
 * Opens the disk exclusively, which fails if a file system, a swap area or a map uses it. The kernel checks that
 * before it accesses the disk. While *ret is open, nobody else can use the disk; -1: the disk is gone or dead.
 */
static int claim(const char *dev, int *ret)
{
        char path[64];

        (void) snprintf(path, sizeof(path), "/dev/%.31s", dev);
        *ret = open(path, O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC);
        return *ret >= 0 || errno == ENOENT || errno == ENXIO || errno == ENODEV || errno == ENOMEDIUM || errno == EIO
                       ? 0
                       : -errno;
}

static int claim_child(void *arg, int out)
{
        int fd = -1, r = claim(((ClaimedDisk *) arg)->dev, &fd);

        (void) out;
        closep(&fd);
        return r;
}

static int refuse_claimed(Act *a, json_object *lun)
{
        json_object *paths = NULL;
        size_t n = act_paths(lun, &paths);
        AUTO(freep) ClaimedDisk *disks = calloc(n ? n : 1, sizeof(*disks));
        AUTO(freep) Work *works = calloc(n ? n : 1, sizeof(*works));
        int r;

        if (!disks || !works)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                (void) snprintf(disks[i].dev, sizeof(disks[i].dev), "%.31s",
                                act_text(json_object_array_get_idx(paths, i), "dev"));
                works[i] = (Work) { .fn = claim_child, .arg = &disks[i] };
        }
        r = work_run(works, n, ACT_AT_ONCE, CLAIM_DEADLINE_MS);
        for (size_t i = 0; i < n; i++) {
                if (r >= 0 && works[i].result < 0)
                        r = error_set(a->err, works[i].result,
                                      works[i].result == -EBUSY
                                              ? "node %s: " MSG(LUN_IN_USE_CANNOT_OPENED,
                                                                "LUN %s is in use: %s can't be opened exclusively; "
                                                                "stop the processes that use it first")
                                              : "node %s: can't find out whether LUN %s is in use: %s: %s",
                                      a->host->node, act_text(lun, "wwid"), disks[i].dev, strerror(-works[i].result));
                free(works[i].out);
        }
        return r;
}

static int refuse_writers(Act *a, json_object *lun)
{
        json_object *paths = NULL;

        for (size_t i = 0; i < act_paths(lun, &paths); i++) {
                const char *dev = act_text(json_object_array_get_idx(paths, i), "dev");
                int pid = writers_find(dev);

                if (pid < 0)
                        return error_set(a->err, pid, "node %s: can't find out whether LUN %s is in use: /proc: %s",
                                         a->host->node, act_text(lun, "wwid"), strerror(-pid));
                if (pid > 0)
                        return error_set(
                                a->err, -EBUSY,
                                "node %s: " MSG(LUN_IN_USE_PROCESS_OPEN_WRITING,
                                                "LUN %s is in use: process %d has %s open for writing; stop it first"),
                                a->host->node, act_text(lun, "wwid"), pid, dev);
        }
        return 0;
}

/* Without a map, the paths themselves may be in use. */
static int refuse_used(Act *a, json_object *lun)
{
        static const char *const keys[] = { "holders", "mounts" };
        int r;

        for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
                json_object *list = json_get(lun, keys[i]);

                if (list && json_object_array_length(list) > 0)
                        return error_set(a->err, -EBUSY,
                                         "node %s: " MSG(LUN_IN_USE_STOP_PROCESSES_USE,
                                                         "LUN %s is in use (%s); stop the processes that use it first"),
                                         a->host->node, act_text(lun, "wwid"),
                                         json_object_get_string(json_object_array_get_idx(list, 0)));
        }
        r = refuse_writers(a, lun);
        return r < 0 ? r : refuse_claimed(a, lun);
}

/* --- 4: the map */

static int stop_queueing(const char *name)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        char command[320];

        (void) snprintf(command, sizeof(command), "disablequeueing map %.255s", name);
        return daemon_tell(command, DAEMON_ASK_MS, &why);
}

static int flush_once(Act *a, const char *name)
{
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r = run_multipath(a, "-f", name, &result);

        if (r >= 0 && result.status != 0)
                r = error_set(a->err, -EBUSY, "node %s: multipath -f %s: %s", a->host->node, name,
                              result.last_error[0] ? result.last_error : MSG(MAP_IN_USE, "map in use"));
        free(result.out);
        return r;
}

/*
 * Writes cached data while there are paths. Without a path, I/O must fail instead of hanging forever, so queueing is
 * turned off. A map that is open is not removed.
 */
int act_flush(Act *a)
{
        AUTO_JSON *all = NULL, *again = NULL;
        json_object *lun = NULL;
        int r = find_settled(a, &all, &lun);

        if (r == -ENOENT) {
                a->err->text[0] = '\0';
                return 0;
        }
        if (r < 0 || !has_map(lun))
                return r < 0 ? r : refuse_used(a, lun);
        r = refuse_writers(a, lun); /* they bypass the map; now the removal can still be undone */
        if (r < 0)
                return r;
        if (json_get_int(lun, "n_active", 0) == 0)
                (void) stop_queueing(act_text(lun, "name"));
        r = flush_once(a, act_text(lun, "name"));
        if (r == -ETIMEDOUT) {
                (void) stop_queueing(act_text(lun, "name"));
                r = flush_once(a, act_text(lun, "name"));
        }
        if (r >= 0)
                r = act_find_lun(a, &again, &lun);
        if (r >= 0 && has_map(lun))
                return error_set(
                        a->err, -EBUSY,
                        "node %s: " MSG(MAP_STILL_EXISTS_AFTER_FLUSHING, "the map %s still exists after flushing it"),
                        a->host->node, act_text(lun, "name"));
        if (r < 0 && r != -ENOENT)
                return r;
        a->err->text[0] = '\0';
        return 0;
}

/* --- 5 to 7: delete the paths */

typedef struct Deletion {
        char hctl[48], dev[32];
        bool is_used_directly;
} Deletion;

static bool is_there(const Deletion *d)
{
        char path[128];

        (void) snprintf(path, sizeof(path), "/sys/class/scsi_device/%.47s", d->hctl);
        return access(path, F_OK) == 0;
}

/* Checks that the device still is the same disk: its name may have been reused. */
static int check_number(const Deletion *d)
{
        char path[160];

        (void) snprintf(path, sizeof(path), "/sys/class/scsi_device/%.47s/device/block/%.31s", d->hctl, d->dev);
        return access(path, F_OK) == 0 || !is_there(d) ? 0 : -ESTALE;
}

/* Keeps the disk open exclusively until it is deleted, so that nobody can start to use it after the check. */
static int delete_child(void *arg, int out)
{
        const Deletion *d = arg;
        AUTO(closep) int disk = -EBADF;
        AUTO(closep) int file = -EBADF;
        char path[128];
        int r = claim(d->dev, &disk);

        (void) out;
        if (r == 0)
                r = check_number(d);
        if (r < 0)
                return r;
        if (d->is_used_directly && disk >= 0 && ioctl(disk, BLKFLSBUF, 0) < 0)
                return -errno;
        (void) snprintf(path, sizeof(path), "/sys/class/scsi_device/%.47s/device/delete", d->hctl);
        file = open(path, O_WRONLY | O_CLOEXEC);
        if (file < 0)
                return errno == ENOENT ? 0 : -errno; /* already gone */
        return write(file, "1", 1) == 1 || errno == ENODEV ? 0 : -errno;
}

static int wait_until_gone(Act *a, const Deletion *d)
{
        uint64_t end = work_now_ms() + GONE_WAIT_MS;

        while (is_there(d) && work_now_ms() < end)
                if (a->host->progress(a->host->handle, 0, 0) != 0)
                        return error_set(a->err, -ECANCELED, "stopped");
                else
                        (void) usleep(POLL_USEC);
        return is_there(d) ? error_set(a->err, -EBUSY,
                                       "node %s: " MSG(PATH_STILL_EXISTS_AFTER_DELETED,
                                                       "path %s (%s) still exists %u s after it was deleted"),
                                       a->host->node, d->dev, d->hctl, GONE_WAIT_MS / 1000)
                           : 0;
}

/* Removes broken links; a link that works belongs to another disk. "wwn-0x600…" is the name without its type. */
static void remove_links(const char *wwid)
{
        static const char dir[] = "/dev/disk/by-id";
        const char *name = strlen(wwid) >= 17 && strchr("23", wwid[0]) ? wwid + 1 : wwid;
        DIR *d = opendir(dir);
        struct dirent *e;
        struct stat st;

        while (d && (e = readdir(d)))
                if (strstr(e->d_name, name) && fstatat(dirfd(d), e->d_name, &st, 0) < 0 && errno == ENOENT)
                        (void) unlinkat(dirfd(d), e->d_name, 0);
        if (d)
                (void) closedir(d);
}

/* False without an answer: multipathd may still have the path. */
static bool is_forgotten(const char *dev)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) char *reply = NULL, *lines = NULL;
        char needle[40];
        int r = daemon_ask("show paths raw format \"%d\"", DAEMON_ASK_MS, &reply, &why);

        if (r < 0)
                return r == -ENOPKG || r == -ECONNREFUSED;
        (void) snprintf(needle, sizeof(needle), "\n%.31s\n", dev);
        return strcmp(reply, "timeout\n") != 0 && str_printf(&lines, "\n%s\n", reply) >= 0 && !strstr(lines, needle);
}

/* Makes multipathd forget the path. Its own event may come too late, when another disk already has that name. */
static void forget_path(Act *a, const char *dev)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        uint64_t end = work_now_ms() + DAEMON_ASK_MS;
        char command[64];

        while (!is_forgotten(dev)) {
                if (work_now_ms() >= end) {
                        (void) snprintf(command, sizeof(command), "del path %.31s", dev);
                        (void) daemon_tell(command, DAEMON_ASK_MS, &why);
                        return;
                }
                (void) a->host->progress(a->host->handle, 0, 0);
                (void) usleep(POLL_USEC);
        }
}

static int delete_all(Act *a, Deletion *list, size_t n)
{
        AUTO(freep) Work *works = calloc(n ? n : 1, sizeof(*works));
        int r;

        if (!works)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++)
                works[i] = (Work) { .fn = delete_child, .arg = &list[i] };
        r = work_run(works, n, ACT_AT_ONCE, DELETE_DEADLINE_MS);
        for (size_t i = 0; i < n; i++) {
                if (r >= 0 && works[i].result < 0)
                        r = error_set(a->err, works[i].result,
                                      "node %s: " MSG(CANNOT_DELETE_PATH, "can't delete path %s (%s): %s"),
                                      a->host->node, list[i].dev, list[i].hctl, strerror(-works[i].result));
                free(works[i].out);
        }
        for (size_t i = 0; r >= 0 && i < n; i++)
                r = wait_until_gone(a, &list[i]);
        for (size_t i = 0; r >= 0 && i < n; i++)
                forget_path(a, list[i].dev);
        return r;
}

/* Deletes all disks with that WWID, not only the paths of the map: one may just have been about to join it. */
int act_delete(Act *a)
{
        AUTO_JSON *all = NULL;
        AUTO(freep) Deletion *list = NULL;
        json_object *lun = NULL, *paths = NULL, *deleted = json_object_new_array();
        const char *wwid;
        size_t n;
        int r;

        json_add_new(a->reply, "deleted", deleted);
        r = find_settled(a, &all, &lun);
        if (r == -ENOENT) {
                a->err->text[0] = '\0';
                return 0;
        }
        if (r < 0)
                return r;
        wwid = act_text(lun, "wwid");
        if (has_map(lun))
                return error_set(
                        a->err, -EBUSY,
                        "node %s: " MSG(LUN_STILL_HAS_MAP, "LUN %s still has the map %s, which must be flushed first"),
                        a->host->node, wwid, act_text(lun, "name"));
        r = refuse_used(a, lun);
        if (r < 0)
                return r;
        n = act_paths(lun, &paths);
        list = calloc(n ? n : 1, sizeof(*list));
        if (!list)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                json_object *p = json_object_array_get_idx(paths, i);

                list[i].is_used_directly = n == 1 && json_get_int(lun, "n_active", 0) > 0;
                (void) snprintf(list[i].dev, sizeof(list[i].dev), "%.31s", act_text(p, "dev"));
                (void) snprintf(list[i].hctl, sizeof(list[i].hctl), "%.47s", act_text(p, "hctl"));
                json_push(deleted, json_object_new_string(list[i].hctl));
        }
        r = delete_all(a, list, n);
        remove_links(wwid);
        return r;
}

/* --- 8 and 9: check that it is gone */

/* Parses "H:C:T:L,…", the places to scan. Skips hosts that no longer exist. */
static size_t parse_places(const char *text, int sys, ScanWrite *ret)
{
        char name[32];
        unsigned host, channel, id;
        unsigned long long lun;
        size_t n = 0;

        for (const char *at = text; at && *at && n < HCTLS_MAX; at = strchr(at, ',') ? strchr(at, ',') + 1 : NULL) {
                if (sscanf(at, "%u:%u:%u:%llu", &host, &channel, &id, &lun) != 4)
                        continue;
                ret[n] = (ScanWrite) { 0 };
                (void) snprintf(ret[n].path, sizeof(ret[n].path), "/sys/class/scsi_host/host%u/scan", host);
                (void) snprintf(ret[n].text, sizeof(ret[n].text), "%u %u %llu", channel, id, lun);
                (void) snprintf(name, sizeof(name), "host%u", host);
                n += access(ret[n].path, W_OK) == 0 && !act_is_spared_host(sys, name);
        }
        return n;
}

/* The place "all" stands for a map that had lost its paths, so nobody knows where the LUN was. */
static int scan_places(Act *a)
{
        const char *places = storaged_config_get(a->args, "places");
        AUTO(closep) int sys = act_open_sys(a->host);
        AUTO(freep) ScanWrite *writes = calloc(HCTLS_MAX, sizeof(*writes));

        if (!writes)
                return -ENOMEM;
        if (places && strstr(places, "all"))
                return act_scan_hosts(a);
        return act_scan_write(a, writes, parse_places(places, sys, writes));
}

int act_prove(Act *a)
{
        AUTO_JSON *all = NULL;
        json_object *lun = NULL, *paths = NULL, *failed = NULL, *seen = json_object_new_array();
        const char *wwid = NULL;
        int r = act_wwid(a, &wwid);

        json_add_new(a->reply, "seen", seen);
        if (r < 0)
                return r;
        r = scan_places(a);
        failed = json_get(a->reply, "failed");
        if (r >= 0 && json_object_array_length(failed) > 0)
                r = error_set(a->err, -EAGAIN,
                              MSG(NODE_CANNOT_CHECK_WHETHER_LUN_GONE, "node %s can't check whether LUN %s is gone: %s"),
                              a->host->node, wwid, json_object_get_string(json_object_array_get_idx(failed, 0)));
        if (r >= 0)
                r = act_settle(a);
        if (r >= 0)
                r = act_find_lun(a, &all, &lun);
        if (r == -ENOENT) {
                a->err->text[0] = '\0';
                return 0;
        }
        for (size_t i = 0; r >= 0 && i < act_paths(lun, &paths); i++)
                json_push(seen, json_object_new_string(act_text(json_object_array_get_idx(paths, i), "hctl")));
        return r;
}
