/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The part of the operation "tune" that storaged-guest and storaged-libvirt share. That operation sizes the L2 caches
 * of a guest's thin disks (decision 0112).
 *
 * Its arguments are {DEVICE: fingerprint}, with DEVICE as in fill.h, or from l2_cache_name_file(). A fingerprint
 * identifies the layers that a disk had when it was last tuned, and is 0 at first. Only a disk whose layers have
 * changed is tuned.
 *
 * The answer is {DEVICE: {"fingerprint", "uncached"?: the number of layers beyond the memory limit, "failure"?}}. It
 * lacks the disks that can't be tuned at the moment.
 */
#include <storaged/error.h>

#include "base/vec.h"
#include "host/guest-process.h"

typedef struct TuningLayer {
        char device[GUEST_DEVICE_SIZE]; /* the thin disk that the layer belongs to */
        char node[32];                  /* the name of QEMU's qcow2 node */
        unsigned depth;                 /* the number of layers above it */
        uint64_t bytes;
        uint64_t cluster;          /* the size of its clusters, or L2_CACHE_ANY_CLUSTER */
        uint64_t table_bytes;      /* the exact size of its clusters, and so of an L2 table; 0 if it is unknown */
        const char *detect_zeroes; /* the setting that a reopen has to repeat, or NULL */
        const char *own_options;   /* the administrator's cache options, or NULL; "" if the node already has them */
        bool has_full_cache;       /* the layer is known to have a cache for all its tables */
} TuningLayer;

typedef struct Tuning {
        pid_t pid;
        uint64_t guest_memory;
        VEC(TuningLayer) layers;
        /* Runs a command of the human monitor, and fails if the command prints anything. */
        int (*run)(void *monitor, const char *line, struct storaged_error *err);
        void *monitor;
} Tuning;

void tuning_deinit(Tuning *t);
/* Like guest_process_name_device(), but returns false for NULL and for paths outside /dev, whose server may hang. */
bool tuning_name_device(const char *path, char ret[static GUEST_DEVICE_SIZE]);
/* Returns whether `path` is one of the devices in `disks`, and if so writes its DEVICE to `ret`. `path` may be NULL. */
bool tuning_find_disk(json_object *disks, const char *path, char ret[static GUEST_DEVICE_SIZE]);
/* Takes the cluster size from a row of query-named-block-nodes. `node` may be NULL. */
void tuning_read_cluster(json_object *node, TuningLayer *layer);
/* Whether the caches of all layers fit into the memory limit. */
bool tuning_has_memory(const Tuning *t);
/* Reopens the layers of the changed disks. Returns the operation's answer. */
json_object *tuning_apply(const Tuning *t, json_object *disks);
