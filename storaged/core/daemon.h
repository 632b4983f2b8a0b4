/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Starts and stops the daemon's modules. */
#include "core/core.h"

/*
 * The default time in seconds after which a node that has left the cluster is presumed dead. See
 * docs/dev/leases.md.
 */
#define GONE_AFTER_S 150u

typedef struct DaemonOptions {
        const char *root;        /* the directory below which all files lie; NULL for the real system */
        const char *node;        /* this node's name; NULL for the host name up to the first dot */
        const char *plugin_dir;  /* the directory of the plugins' *.so files */
        const char *worker_path; /* path of storaged-worker */
        const char *listen;      /* the address for calls from other nodes; NULL for this node's own address */
        unsigned port;           /* the port for calls from other nodes; 0 for the default */
        unsigned max_workers;    /* maximum number of worker processes, including those of tasks */
        unsigned max_abandoned;  /* maximum number of workers that hang in the kernel */
        unsigned lock_life_s;    /* lifetime of cluster locks in a plain directory; 0: default */
        unsigned stall_wait_s;   /* how long starts and changes wait for an unresponsive storage */
        unsigned node_grace_s;   /* extra seconds that another node gets to show that it is alive */
        unsigned gone_after_s;   /* a forced takeover waits this long for a lost node; 0: default */
        /*
         * Only read, alongside a running daemon. Such a "passive" core runs no storages or tasks, and takes no locks.
         */
        bool is_passive;
} DaemonOptions;

int daemon_new(Core **ret, const DaemonOptions *options, sd_event *event, struct storaged_error *err);
Core *daemon_free(Core *c);
DEFINE_CLEANUP(Core *, daemon_free)

/* Completes the start of a daemon whose cluster file system did not answer then, or has only now been started. */
void daemon_on_cluster_answered(Core *c);
/*
 * Reads shared files again if they have changed. It checks their times first, so it is cheap enough for every request.
 */
void daemon_freshen(Core *c);
/* Like daemon_freshen(), but only for storage.cfg. */
void daemon_freshen_storages(Core *c);
/*
 * Returns how many things the starting daemon has yet to learn. It waits for the state of each storage, and for the
 * cluster's members.
 */
unsigned daemon_count_unknown(const Core *c);
/* True if Corosync and the cluster file system both have quorum, or if there is no cluster. */
bool daemon_has_joined(const Core *c);
