/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What a mirror has to know about QEMU's nodes below a disk, and the nodes of its target. Pure. */
#include "modules/move/driver.h"
#include "wire/json.h"

/* Borrows from the answers that it was read from. */
typedef struct DiskGraph {
        const char *replaced; /* the highest node that is no filter: the filters above it stay */
        const char *dropped;  /* the driver of a filter below it, or NULL */
        json_object *cache;   /* of the node that has the file or device open */
        bool is_chain;        /* it is a qcow2 node, and its backing file is a snapshot of the volume */
} DiskGraph;

/* Adds the names of all nodes in a row of query-blockstats, top down. 0 or -ENOMEM. */
int graph_list_nodes(json_object *stats, StrList *names);
/* Whether the guest has not used its disks lately. `devices`: the answer to query-blockstats. */
bool graph_is_idle(json_object *devices);
/*
 * `stats`: the disk's row of query-blockstats, or NULL; `nodes`: the answer to query-named-block-nodes.
 * `protocol`: QEMU's driver for the source's storage, or NULL. Fails if a mirror would not give the guest what it has
 * now.
 */
int graph_read(const MoveDisk *d, const char *protocol, json_object *stats, json_object *nodes, DiskGraph *ret,
               struct storaged_error *err);
/* The options of the target, as for blockdev-add; `driver` opens its path. NULL: out of memory. */
json_object *graph_describe_target(const MoveDisk *d, const char *driver, const DiskGraph *source);
