/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Actions that ask each path of a LUN for its identity and size. `lun-check` only reads. `lun-rescan` makes the kernel
 * read the sizes again, and requires that all working paths report the same size. `lun-resize-map` then resizes the
 * map, and checks the result in device-mapper.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/message.h"
#include "multipath/actions.h"
#include "multipath/daemon.h"
#include "multipath/scsi.h"
#include "common/sysfs.h"
#include "common/work.h"
#include "wire/json-rows.h"

#define RESCAN_DEADLINE_MS 15000
#define RESIZE_TRIES 24 /* multipathd answers "timeout" while it reads its configuration */
#define RESIZE_ASK_MS 5000
#define WAIT_MS 100
#define SIZE_WAIT_MS 5000

int act_ask_paths(json_object *lun, LiveDisk **ret, size_t *ret_n)
{
        json_object *paths = NULL;
        size_t n = act_paths(lun, &paths);
        LiveDisk *disks = calloc(n ? n : 1, sizeof(*disks));

        if (!disks)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++)
                (void) snprintf(disks[i].dev, sizeof(disks[i].dev), "%.31s",
                                act_text(json_object_array_get_idx(paths, i), "dev"));
        scsi_ask(disks, n);
        *ret = disks;
        *ret_n = n;
        return 0;
}

static json_object *live_to_json(const LiveDisk *d, json_object *path)
{
        json_object *o = json_object_new_object();

        json_add_text(o, "dev", d->dev);
        json_add_text(o, "hctl", act_text(path, "hctl"));
        if (d->result < 0) {
                json_add_text(o, "error", scsi_result_text(d->result));
                json_add_int(o, "gone", d->result == -ENODEV);
                return o;
        }
        json_add_text(o, "wwid", d->wwid);
        json_add_int(o, "size", (int64_t) d->bytes);
        return o;
}

int act_check(Act *a)
{
        AUTO_JSON *all = NULL;
        json_object *lun = NULL, *paths = NULL, *rows;
        AUTO(freep) LiveDisk *disks = NULL;
        size_t n = 0;
        int r = act_find_lun(a, &all, &lun);

        if (r >= 0)
                r = act_ask_paths(lun, &disks, &n);
        if (r < 0)
                return r;
        (void) act_paths(lun, &paths);
        rows = json_object_new_array();
        for (size_t i = 0; i < n; i++)
                json_push(rows, live_to_json(&disks[i], json_object_array_get_idx(paths, i)));
        json_add_text(a->reply, "wwid", act_text(lun, "wwid"));
        json_add_int(a->reply, "size", json_get_int(lun, "size", 0));
        json_add_text(a->reply, "state", act_text(lun, "state"));
        json_add_new(a->reply, "paths", rows);
        return 0;
}

/* --- resize */

/* In parallel, so that a hanging path doesn't delay the others. */
typedef struct Rescan {
        char path[128];
} Rescan;

static int rescan_child(void *arg, int fd)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        (void) fd;
        return work_write(((Rescan *) arg)->path, "1", RESCAN_DEADLINE_MS, &err);
}

static int rescan_paths(Act *a, json_object *lun)
{
        json_object *paths = NULL;
        size_t n = act_paths(lun, &paths);
        AUTO(freep) Rescan *rescans = calloc(n ? n : 1, sizeof(*rescans));
        AUTO(freep) Work *works = calloc(n ? n : 1, sizeof(*works));
        int r;

        if (!rescans || !works)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                const char *dev = act_text(json_object_array_get_idx(paths, i), "dev");

                /* NVMe: the controller rescans all its namespaces, asynchronously */
                (void) snprintf(rescans[i].path, sizeof(rescans[i].path), "/sys/block/%.31s/device/%s", dev,
                                strncmp(dev, "nvme", 4) == 0 ? "rescan_controller" : "rescan");
                works[i] = (Work) { .fn = rescan_child, .arg = &rescans[i] };
        }
        r = work_run(works, n, ACT_AT_ONCE, RESCAN_DEADLINE_MS + 1000);
        for (size_t i = 0; i < n; i++) {
                if (r >= 0 && works[i].result < 0)
                        r = error_set(a->err, works[i].result,
                                      "node %s: " MSG(CANNOT_RESCAN_PATH_LUN, "can't rescan path %s of LUN %s: %s"),
                                      a->host->node, act_text(json_object_array_get_idx(paths, i), "dev"),
                                      act_text(lun, "wwid"), strerror(-works[i].result));
                free(works[i].out);
        }
        return r;
}

/* Checks that all paths are up, lead to the right LUN, and report the same size. */
static int compare_paths(Act *a, json_object *lun, uint64_t *ret)
{
        AUTO(freep) LiveDisk *disks = NULL;
        const char *wwid = act_text(lun, "wwid"), *node = a->host->node;
        size_t n = 0;
        int r = act_ask_paths(lun, &disks, &n);

        if (r < 0)
                return r;
        if (n == 0)
                return error_set(a->err, -ENOLINK, "node %s: " MSG(LUN_HAS_NO_PATH, "LUN %s has no path"), node, wwid);
        for (size_t i = 0; i < n; i++) {
                const LiveDisk *d = &disks[i];

                if (d->result < 0)
                        return error_set(
                                a->err, -ENOLINK,
                                MSG(NODE_PATH_LUN,
                                    "node %s: path %s of LUN %s: %s; try again when multipathd has noticed that"),
                                node, d->dev, wwid, scsi_result_text(d->result));
                if (scsi_is_other(d, wwid))
                        return error_set(a->err, -ESTALE,
                                         "node %s: " MSG(PATH_LEADS_LUN,
                                                         "path %s leads to LUN %s, not to %s; run pvesm lun scan"),
                                         node, d->dev, d->wwid, wwid);
                if (d->bytes != disks[0].bytes)
                        return error_set(a->err, -EAGAIN,
                                         "node %s: " MSG(LUN_BYTES_OVER_PATH,
                                                         "LUN %s has %" PRIu64 " bytes over path %s, but %" PRIu64
                                                         " over %s; the map was not resized: try again when the array "
                                                         "reports the same size on all paths"),
                                         node, wwid, d->bytes, d->dev, disks[0].bytes, disks[0].dev);
        }
        *ret = disks[0].bytes;
        return 0;
}

/* *ret: {"wwid", "paths"} of the LUN, without the paths that are down. */
static int select_usable_paths(json_object *lun, json_object **ret)
{
        AUTO_JSON *usable = json_object_new_object();
        json_object *paths = json_ensure(usable, "paths", json_object_new_array);

        if (!paths || json_add_string(usable, "wwid", act_text(lun, "wwid")) < 0)
                return -ENOMEM;
        JSON_EACH (path, json_get(lun, "paths"))
                if (json_get_bool(path, "usable", false) && json_push(paths, json_object_get(path)) < 0)
                        return -ENOMEM;
        *ret = TAKE(usable);
        return 0;
}

int act_rescan(Act *a)
{
        AUTO_JSON *all = NULL, *usable = NULL;
        json_object *lun = NULL;
        uint64_t bytes = 0;
        int r = act_find_lun(a, &all, &lun);

        if (r >= 0)
                r = select_usable_paths(lun, &usable);
        if (r >= 0)
                r = rescan_paths(a, usable);
        if (r >= 0)
                r = compare_paths(a, usable, &bytes);
        if (r < 0)
                return r;
        json_add_int(a->reply, "size", (int64_t) bytes);
        json_add_int(a->reply, "old", json_get_int(lun, "size", 0));
        return 0;
}

static uint64_t block_bytes(const struct storaged_host *host, const char *name)
{
        AUTO(closep) int sys = act_open_sys(host);
        char path[64];

        (void) snprintf(path, sizeof(path), "block/%.31s/size", name);
        return sysfs_number(sys, path, 0) * 512;
}

static int wait_for_size(Act *a, const char *block, uint64_t wanted)
{
        uint64_t end = work_now_ms() + SIZE_WAIT_MS, have;

        while ((have = block_bytes(a->host, block)) != wanted && work_now_ms() < end)
                if (a->host->progress(a->host->handle, 0, 0) != 0)
                        return error_set(a->err, -ECANCELED, "stopped");
                else
                        (void) usleep(WAIT_MS * 1000);
        return have == wanted ? 0
                              : error_set(a->err, -EAGAIN,
                                          "node %s: " MSG(HAS_BYTES_BUT_PATHS,
                                                          "%s has %" PRIu64 " bytes, but its paths have %" PRIu64),
                                          a->host->node, block, have, wanted);
}

/* Parks the paths of the map that have missed the rescan. The map keeps at least one path that works. */
static int park_outdated_paths(Act *a, json_object *lun, uint64_t bytes)
{
        bool has_current_path = false;
        int n = 0;

        JSON_EACH (path, json_get(lun, "paths"))
                if (json_get_bool(path, "usable", false) && block_bytes(a->host, act_text(path, "dev")) == bytes)
                        has_current_path = true;
        if (!has_current_path)
                return 0;
        JSON_EACH (path, json_get(lun, "paths")) {
                const char *dev = act_text(path, "dev");
                int r;

                if (!str_skip(dev, "sd") || !json_get(path, "dm_state") || block_bytes(a->host, dev) == bytes)
                        continue;
                r = act_park_path(a, dev);
                if (r < 0)
                        return r;
                n++;
        }
        return json_add_int(a->reply, "parked", n);
}

int act_resize_map(Act *a)
{
        const char *wanted = storaged_config_get(a->args, "size");
        uint64_t bytes = wanted ? strtoull(wanted, NULL, 10) : 0;
        AUTO_JSON *all = NULL;
        json_object *lun = NULL;
        char command[320];
        int r = act_find_lun(a, &all, &lun);

        if (r < 0)
                return r;
        if (!*act_text(lun, "dm"))
                return wait_for_size(a, act_text(lun, "device") + strlen("/dev/"), bytes);
        if ((uint64_t) json_get_int(lun, "size", 0) != bytes) {
                r = park_outdated_paths(a, lun, bytes);
                if (r < 0)
                        return r;
                (void) snprintf(command, sizeof(command), "resize map %s", act_text(lun, "name"));
                for (int i = 0; (r = daemon_tell(command, RESIZE_ASK_MS, a->err)) == -EAGAIN && i < RESIZE_TRIES; i++)
                        if (a->host->progress(a->host->handle, 0, 0) != 0)
                                return error_set(a->err, -ECANCELED, "stopped");
        }
        if (r >= 0)
                r = wait_for_size(a, act_text(lun, "dm"), bytes);
        if (r >= 0)
                json_add_int(a->reply, "size", (int64_t) bytes);
        return r;
}
