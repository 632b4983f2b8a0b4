/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Analyses QEMU's block nodes below a disk for a mirror, and describes the nodes of the target. Does no I/O. */
#include "modules/move/driver.h"
#include "wire/json.h"

/* The block nodes of one disk. The pointers are borrowed from the QMP answers that graph_read() was given. */
typedef struct DiskGraph {
        const char *replaced; /* the node that the mirror replaces; the filters above this node stay */
        const char *dropped;  /* The driver of a filter node that is removed along with the node `replaced`, or NULL. */
        json_object *cache;   /* the cache mode of the node that has the file or device open */
        bool is_chain;        /* `replaced` is a qcow2 node whose backing file is a snapshot of the volume */
} DiskGraph;

/* Adds the names of all nodes in a row of query-blockstats, top down. */
void graph_list_nodes(json_object *stats, StrList *names);
/* Returns true if the guest has not used its disks lately. `devices` is the answer to query-blockstats. */
bool graph_is_idle(json_object *devices);
/*
 * Reads the block nodes of a disk, and fails if a mirror would change what the guest sees. `stats` is the disk's row of
 * query-blockstats, or NULL. `nodes` is the answer to query-named-block-nodes. `protocol` is QEMU's driver for the
 * source's storage, or NULL.
 */
int graph_read(const MoveDisk *d, const char *protocol, json_object *stats, json_object *nodes, DiskGraph *ret,
               struct storaged_error *err);
/*
 * Returns the target's options for blockdev-add, as a new reference. `driver` is QEMU's driver for the target's path.
 */
json_object *graph_describe_target(const MoveDisk *d, const char *driver, const DiskGraph *source);
