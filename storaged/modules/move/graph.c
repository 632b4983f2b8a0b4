/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Analyses the QEMU block nodes of a disk that is to be mirrored.
 *
 * In QEMU, a disk is a stack of block nodes: filters, the format, and the file or device, plus a backing chain. A
 * mirror copies what the guest sees at the top of the stack. All nodes are examined, because any node may decrypt the
 * data, and the lowest node sets the cache mode.
 */
#include "modules/move/graph.h"

#include "base/alloc.h"
#include "modules/move/parts.h"
#include "wire/image/image.h"
#include "wire/image/layer-link.h"
#include "wire/json-literal.h"
#include "wire/traits.h"

#define IDLE_NS UINT64_C(2000000000)

static bool is_one_of(const char *driver, const char *const *drivers)
{
        while (*drivers && !str_eq(*drivers, driver))
                drivers++;
        return *drivers != NULL;
}

/* Returns true for the block drivers that pass all data on unchanged. */
static bool is_filter(const char *driver)
{
        return is_one_of(driver, (const char *const[]) { "throttle", "copy-on-read", "preallocate", "compress",
                                                         "blkdebug", NULL });
}

/*
 * Returns true if a QEMU filter node with this driver can stay in place when the target replaces the source below it.
 * Other filters can't, because their state belongs to the old image.
 */
static bool can_stay(const char *driver)
{
        return str_eq(driver, "throttle") || str_eq(driver, "copy-on-read");
}

static bool is_plain(const MoveDisk *d, const char *protocol, const char *driver)
{
        return driver && (str_eq(driver, d->source.stat.format) || str_eq(driver, protocol) ||
                          is_one_of(driver, (const char *const[]) { "raw", "file", "host_device", NULL }));
}

void graph_list_nodes(json_object *stats, StrList *names)
{
        for (; stats; stats = json_get(stats, "backing"))
                for (json_object *node = stats; node; node = json_get(node, "parent"))
                        if (json_get_string(node, "node-name"))
                                strlist_append(names, json_get_string(node, "node-name"));
}

bool graph_is_idle(json_object *devices)
{
        JSON_EACH (device, devices)
                if (json_get_uint(json_get(device, "stats"), "idle_time_ns", IDLE_NS) < IDLE_NS)
                        return false;
        return true;
}

static json_object *find_node(json_object *nodes, json_object *stats)
{
        const char *name = json_get_string(stats, "node-name");

        return name ? json_find_row(nodes, "node-name", name) : NULL;
}

static bool is_encrypted(json_object *stats, json_object *nodes)
{
        for (; stats; stats = json_get(stats, "backing"))
                for (json_object *below = stats; below; below = json_get(below, "parent"))
                        if (json_get_bool(find_node(nodes, below), "encrypted", false))
                                return true;
        return false;
}

/*
 * Returns true if the node's backing file is a snapshot of the volume. If a node was given another backing file than
 * its header names, QEMU reports the node's options instead of its path.
 */
static bool is_on_snapshot(json_object *node)
{
        const char *backing = json_get_string(node, "backing_file") ?: "", *slash = strrchr(backing, '/');

        /* After a live snapshot, QEMU has the volume's layers open through the links in LAYER_LINKS. */
        if (strstr(backing, LAYER_LINKS "/"))
                return true;
        return str_eq(json_get_string(node, "drv"), "qcow2") && path_is_local(json_get_string(node, "file")) &&
               str_skip(slash ? slash + 1 : backing, "snap");
}

int graph_read(const MoveDisk *d, const char *protocol, json_object *stats, json_object *nodes, DiskGraph *ret,
               struct storaged_error *err)
{
        DiskGraph g = { 0 };

        if (is_encrypted(stats, nodes))
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(MIRROR_DECRYPT_VOLUME, "a mirror would decrypt volume '%s': stop the guest to move it"),
                        d->from);
        for (json_object *node; (node = find_node(nodes, stats)); stats = json_get(stats, "parent")) {
                const char *driver = json_get_string(node, "drv");

                if (!is_filter(driver) && !is_plain(d, protocol, driver))
                        return error_set(
                                err, -EOPNOTSUPP,
                                MSG(USES_VOLUME_THROUGH_QEMU_DRIVER,
                                    "the guest uses volume '%s' through QEMU's driver '%s': stop the guest to move it"),
                                d->from, driver ?: "?");
                if (!g.replaced && !can_stay(driver)) {
                        g.replaced = json_get_string(node, "node-name");
                        g.is_chain = is_on_snapshot(node);
                }
                if (g.replaced && is_filter(driver))
                        g.dropped = driver;
                g.cache = json_get(node, "cache");
        }
        if (stats || !g.replaced)
                return error_set(err, -EBUSY,
                                 MSG(GUEST_CHANGED_HOW_USES_VOLUME_REPEAT,
                                     "the guest has changed how it uses volume '%s': repeat the move"),
                                 d->from);
        *ret = g;
        return 0;
}

static json_object *describe_cache(const DiskGraph *source)
{
        return JSON_OBJECT(J_COPY("direct", source->cache), J_COPY("no-flush", source->cache));
}

/*
 * The target gets discard and zero detection. Without discard, the mirror would allocate all of a thin target while
 * zeroing it. Without zero detection, the mirror would allocate all that the source reports as data: the whole of a
 * logical volume, or of a qcow2 file with preallocated metadata. The lower nodes inherit the cache mode.
 */
json_object *graph_describe_target(const MoveDisk *d, const char *driver, const DiskGraph *source)
{
        json_object *file = JSON_OBJECT(J_STRING("driver", driver), J_STRING("filename", d->to_path));
        json_object *node =
                JSON_OBJECT(J_STRING("driver", d->plan.format), J_STRING("discard", "unmap"), J_VALUE("file", file),
                            J_IF(str_eq(d->plan.format, "qcow2"), J_UINT("l2-cache-size", IMAGE_L2_CACHE_MAX)));

        if (d->to_size != d->plan.size) {
                if (!str_eq(d->plan.format, "raw"))
                        node = JSON_OBJECT(J_STRING("driver", "raw"), J_STRING("discard", "unmap"),
                                           J_VALUE("file", node));
                JSON_SET(node, J_UINT("size", d->plan.size));
        }
        JSON_SET(node, J_STRING("detect-zeroes", "unmap"), J_VALUE("cache", describe_cache(source)));
        return node;
}
