/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reopens a guest's qcow2 layers with another size of their L2 cache. This uses the human monitor's `qemu-io reopen`,
 * which keeps a node's other options. QMP's blockdev-reopen would reset them, and QEMU does not report them all.
 */
#include "helpers/guest/tuning.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/procfs.h"
#include "wire/image/image.h"
#include "wire/image/l2-cache.h"
#include "wire/image/layout.h"
#include "wire/json-literal.h"

#define CGROUP_FILE_MAX 65536

void tuning_deinit(Tuning *t)
{
        VEC_DEINIT(&t->layers);
}

bool tuning_name_device(const char *path, char ret[static GUEST_DEVICE_SIZE])
{
        return path && str_skip(path, "/dev/") && guest_process_name_device(path, ret);
}

bool tuning_find_disk(json_object *disks, const char *path, char ret[static GUEST_DEVICE_SIZE])
{
        char device[GUEST_DEVICE_SIZE];

        if (path && !tuning_name_device(path, device))
                l2_cache_name_file(path, device);
        if (!path || !json_get(disks, device))
                return false;
        memcpy(ret, device, sizeof(device));
        return true;
}

void tuning_read_cluster(json_object *node, TuningLayer *layer)
{
        layer->table_bytes = json_get_uint(json_get(node, "image"), "cluster-size", L2_CACHE_ANY_CLUSTER);
        layer->cluster = MIN(layer->table_bytes, LAYOUT_CLUSTER_MAX);
}

/* A file gets no more memory than QEMU gives it. */
static bool is_file(const TuningLayer *layer)
{
        return layer->device[0] == L2_CACHE_FILE_PREFIX;
}

static uint64_t read_cgroup_limit(const char *cgroup)
{
        AUTO(freep) char *path = xasprintf("/sys/fs/cgroup%s/memory.max", cgroup), *text = NULL;

        if (fs_read_file(path, CGROUP_FILE_MAX, &text, NULL) < 0 || str_skip(text, "max"))
                return UINT64_MAX;
        return strtoull(text, NULL, 10);
}

/* Returns the lowest memory limit of the process's control group and its ancestors, or UINT64_MAX. */
static uint64_t read_memory_limit(pid_t pid)
{
        AUTO(freep) char *path = xasprintf("/proc/%d/cgroup", pid), *text = NULL;
        uint64_t lowest = UINT64_MAX;
        char *cgroup;

        if (fs_read_file(path, CGROUP_FILE_MAX, &text, NULL) < 0 || !(cgroup = strstr(text, "0::/")))
                return lowest;
        cgroup += strlen("0::");
        for (char *end = cgroup + strcspn(cgroup, "\n"); end; end = strrchr(cgroup, '/')) {
                uint64_t limit;

                *end = '\0';
                limit = read_cgroup_limit(cgroup);
                lowest = MIN(lowest, limit);
        }
        return lowest;
}

/* Returns one decided request for each layer. The caller frees the array. */
static L2CacheRequest *share_memory(const Tuning *t)
{
        L2CacheRequest *requests = xcalloc(t->layers.n, sizeof(*requests));
        uint64_t budget =
                l2_cache_get_budget(procfs_get_memory("MemTotal:"), t->guest_memory, read_memory_limit(t->pid));

        for (size_t i = 0; i < t->layers.n; i++) {
                const TuningLayer *layer = &t->layers.items[i];

                if (!layer->own_options && !is_file(layer))
                        requests[i] = (L2CacheRequest) { .image_bytes = layer->bytes,
                                                         .cluster = layer->cluster,
                                                         .depth = layer->depth };
        }
        l2_cache_grant(requests, t->layers.n, budget);
        return requests;
}

bool tuning_has_memory(const Tuning *t)
{
        AUTO(freep) L2CacheRequest *requests = share_memory(t);

        for (size_t i = 0; i < t->layers.n; i++)
                if (!requests[i].is_granted || is_file(&t->layers.items[i]))
                        return false;
        return true;
}

/* Returns a hash of the disk's layers and of the decisions about them, or 0 if the guest does not use the disk. */
static uint64_t make_fingerprint(const Tuning *t, const L2CacheRequest *requests, const char *device)
{
        uint64_t hash = 0;

        for (size_t i = 0; i < t->layers.n; i++) {
                const TuningLayer *layer = &t->layers.items[i];
                AUTO(freep) char *text = NULL;

                if (!str_eq(layer->device, device))
                        continue;
                text = xasprintf("%s %u %" PRIu64 " %d;", layer->node, layer->depth, layer->bytes,
                                 requests[i].is_granted);
                for (const char *c = text; *c; c++)
                        hash = hash * 131 + (unsigned char) *c;
        }
        return hash >> 1; /* it must fit into a signed JSON number */
}

static int reopen_layer(const Tuning *t, const TuningLayer *layer, const char *options, struct storaged_error *err)
{
        AUTO(freep)
        char *line = xasprintf("qemu-io %s \"reopen -o %s%s%s\"", layer->node, options,
                               layer->detect_zeroes ? ",detect-zeroes=" : "", layer->detect_zeroes ?: "");

        return t->run(t->monitor, line, err);
}

static int tune_layer(const Tuning *t, const TuningLayer *layer, bool is_granted, struct storaged_error *err)
{
        AUTO(freep) char *options = NULL;

        if (layer->own_options)
                return layer->own_options[0] ? reopen_layer(t, layer, layer->own_options, err) : 0;
        if (l2_cache_get_extra(layer->bytes, layer->cluster) == 0 || (is_granted && layer->has_full_cache))
                return 0;
        /* With a cache that is too small, QEMU caches parts of tables, and can then lose writes (decision 0076). */
        const bool has_small_cache = !is_granted || is_file(layer);
        if (has_small_cache && layer->depth == 0 && layer->table_bytes > 0) {
                options = xasprintf("l2-cache-size=%" PRIu64 ",l2-cache-entry-size=%" PRIu64, L2_CACHE_DEFAULT,
                                    layer->table_bytes);
                return reopen_layer(t, layer, options, err);
        }
        if (is_file(layer))
                return 0;
        /* A layer beyond the memory limit is reopened too, because a snapshot or move may have enlarged its cache. */
        options = xasprintf("l2-cache-size=%" PRIu64, is_granted ? IMAGE_L2_CACHE_MAX : L2_CACHE_DEFAULT);
        return reopen_layer(t, layer, options, err);
}

static void tune_disk(const Tuning *t, const L2CacheRequest *requests, const char *device, json_object *row)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        unsigned n_uncached = 0;

        for (size_t i = 0; i < t->layers.n; i++) {
                if (!str_eq(t->layers.items[i].device, device))
                        continue;
                if (tune_layer(t, &t->layers.items[i], requests[i].is_granted, &err) < 0) {
                        JSON_SET(row, J_STRING("failure", err.text));
                        return;
                }
                n_uncached += !requests[i].is_granted;
        }
        JSON_SET(row, J_UINT("uncached", n_uncached));
}

json_object *tuning_apply(const Tuning *t, json_object *disks)
{
        AUTO(freep) L2CacheRequest *requests = share_memory(t);
        json_object *answer = json_empty_object();

        json_object_object_foreach (disks, device, previous) {
                uint64_t fingerprint = make_fingerprint(t, requests, device);
                json_object *row;

                if (fingerprint == 0)
                        continue;
                row = JSON_OBJECT(J_UINT("fingerprint", fingerprint));
                if (fingerprint != json_object_get_uint64(previous))
                        tune_disk(t, requests, device, row);
                JSON_SET(answer, J_VALUE(device, row));
        }
        return answer;
}
