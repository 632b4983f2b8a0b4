/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Starts and stops the daemon's modules. */
#include "core/core.h"

#define GONE_AFTER_S 150u /* for the reason see docs/decisions/0012-leases-and-tickets.md */

typedef struct DaemonOptions {
        const char *root;        /* NULL: the real system */
        const char *node;        /* NULL: this host's name up to the first dot */
        const char *plugin_dir;  /* with the *.so files */
        const char *worker_path; /* path of storaged-worker */
        const char *listen;      /* for other nodes; NULL: this node's own address, if there are other nodes */
        unsigned port;           /* for other nodes; 0: the default port */
        unsigned max_workers;    /* maximum number of worker processes, including those of tasks */
        unsigned max_abandoned;  /* maximum number of workers that hang in the kernel */
        unsigned lock_life_s;    /* lifetime of cluster locks in a plain directory; 0: default */
        unsigned stall_wait_s;   /* how long starts and changes wait for an unresponsive storage */
        unsigned node_grace_s;   /* added to the time in which another node must show a sign of life */
        unsigned gone_after_s;   /* after this time out of the cluster a node is presumed dead; 0: default */
        bool is_passive; /* only reads, beside a running daemon: no storages, tasks or locks, and creates no files */
} DaemonOptions;

int daemon_new(Core **ret, const DaemonOptions *options, sd_event *event, struct storaged_error *err);
Core *daemon_free(Core *c);
DEFINE_CLEANUP(Core *, daemon_free)

/*
 * Reads shared files again if they have changed. It checks their times first, so it is cheap enough for every request.
 */
void daemon_freshen(Core *c);
/* The same for storage.cfg alone. */
void daemon_freshen_storages(Core *c);
/* How many things are not known yet while the daemon starts: states of storages, the members of the cluster. */
unsigned daemon_count_unknown(const Core *c);
/* True if Corosync and the cluster file system both have quorum, or if there is no cluster. */
bool daemon_has_joined(const Core *c);
