/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the qcow2 layers of a guest's thin disks through QMP, and the cache options on its command line. */
#include "helpers/guest/tune.h"

#include "base/alloc.h"
#include "base/fs.h"
#include "base/message.h"
#include "base/try.h"
#include "helpers/guest/control.h"
#include "helpers/guest/stack.h"
#include "helpers/guest/tuning.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/qemu-args.h"

/*
 * Returns 1 if the guest's images can be reopened now. They may belong to another node during and after a migration,
 * and a pause or a job may be part of a change of the layers.
 */
static int can_reopen(Qmp *q, struct storaged_error *err)
{
        AUTO_JSON *status = NULL, *migration = NULL, *jobs = NULL;

        TRY(qmp_call(q, "query-jobs", NULL, &jobs, err));
        TRY(qmp_call(q, "query-migrate", NULL, &migration, err));
        TRY(qmp_call(q, "query-status", NULL, &status, err));
        if (json_count_rows(jobs) > 0 || control_is_migrating(json_get_string(migration, "status")))
                return 0;
        if (str_eq(json_get_string(status, "status"), "prelaunch"))
                return !json_get(migration, "status");
        return str_eq(json_get_string(status, "status"), "running");
}

static int read_command_line(pid_t pid, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *path = xasprintf("/proc/%d/cmdline", pid), *text = NULL;
        size_t len = 0;
        int r = fs_read_file(path, 4u << 20, &text, &len);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), path, strerror(-r));
        return qemu_args_parse(text, len, ret);
}

/* Returns the row of query-named-block-nodes for a node of query-blockstats. */
static json_object *find_node(json_object *nodes, json_object *stats)
{
        return json_find_row(nodes, "node-name", json_get_string(stats, "node-name") ?: "");
}

static const char *find_path(json_object *nodes, json_object *stats)
{
        while (json_get(stats, "parent"))
                stats = json_get(stats, "parent");
        return json_get_string(find_node(nodes, stats), "file");
}

/* Returns the first qcow2 node at or below `stats`, which may be a filter; or NULL. */
static json_object *skip_to_qcow2(json_object *nodes, json_object *stats)
{
        while (stats && !str_eq(json_get_string(find_node(nodes, stats), "drv"), "qcow2"))
                stats = json_get(stats, "parent");
        return stats;
}

#define LAYER_EACH(layer, nodes, drive)                               \
        for (json_object *layer = skip_to_qcow2(nodes, drive); layer; \
             layer = skip_to_qcow2(nodes, json_get(layer, "backing")))

/* Whether two paths lead to the same image. After a live snapshot, QEMU has the image open through a link. */
static bool is_same_image(const char *a, const char *b)
{
        char device_a[GUEST_DEVICE_SIZE], device_b[GUEST_DEVICE_SIZE];

        return tuning_name_device(a, device_a) && tuning_name_device(b, device_b) && str_eq(device_a, device_b);
}

/* Returns the cache options that the command line has for any layer of the drive, or NULL. */
static const char *find_own_options(json_object *caches, json_object *nodes, json_object *drive)
{
        LAYER_EACH (layer, nodes, drive)
                JSON_EACH (cache, caches) {
                        const char *id = json_get_string(cache, "drive");

                        if ((id && str_eq(id, json_get_string(drive, "device"))) ||
                            is_same_image(json_get_string(cache, "file"), find_path(nodes, layer)))
                                return json_get_string(cache, "options");
                }
        return NULL;
}

/* Adds the drive's layers from its thin disk downwards. A backup tool's overlay is left alone. */
static void add_drive(Tuning *t, json_object *disks, json_object *nodes, json_object *drive, const char *own_options)
{
        TuningLayer layer = { 0 };

        LAYER_EACH (stats, nodes, drive) {
                json_object *node = find_node(nodes, stats);

                (void) snprintf(layer.node, sizeof(layer.node), "%s", json_get_string(node, "node-name"));
                layer.bytes = json_get_uint(json_get(node, "image"), "virtual-size", 0);
                tuning_read_cluster(node, &layer);
                /* QEMU does not keep detect-zeroes among the options of a -drive, so a reopen would turn it off. */
                layer.detect_zeroes = json_get_string(node, "detect_zeroes");
                /* Only the nodes that a live snapshot has opened lack the options of the command line. */
                if (own_options)
                        layer.own_options = str_skip(layer.node, STACK_NODE_PREFIX) ? own_options : "";
                if (layer.device[0] || tuning_find_disk(disks, find_path(nodes, stats), layer.device))
                        VEC_APPEND(&t->layers, layer);
                layer.depth++;
        }
}

static int run_line(void *q, const char *line, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("command-line", line)), *output = NULL;
        AUTO(freep) char *reason = NULL;
        const char *text;

        TRY(qmp_call(q, "human-monitor-command", args, &output, err));
        text = json_object_get_string(output);
        if (!text || !text[0])
                return 0;
        reason = xstrndup(text, strcspn(text, "\r\n"));
        return error_set(err, -EREMOTEIO, MSG(QEMU_REFUSED, "QEMU refused '%s': %s"), line, reason);
}

int tune_guest(Qmp *q, pid_t pid, json_object *disks, json_object **ret, struct storaged_error *err)
{
        AUTO(tuning_deinit) Tuning t = { .pid = pid, .run = run_line, .monitor = q };
        AUTO_JSON *flat = JSON_OBJECT(J_BOOLEAN("flat", true));
        AUTO_JSON *args = NULL, *memory = NULL, *drives = NULL, *nodes = NULL;

        if (TRY(can_reopen(q, err)) == 0)
                return 0;
        TRY(read_command_line(pid, &args, err));
        TRY(qmp_call(q, "query-memory-size-summary", NULL, &memory, err));
        TRY(qmp_call(q, "query-blockstats", NULL, &drives, err));
        TRY(qmp_call(q, "query-named-block-nodes", flat, &nodes, err));
        t.guest_memory = json_get_uint(memory, "base-memory", 0) + json_get_uint(memory, "plugged-memory", 0);
        JSON_EACH (drive, drives)
                add_drive(&t, disks, nodes, drive, find_own_options(json_get(args, "caches"), nodes, drive));
        *ret = tuning_apply(&t, disks);
        return 0;
}
