/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Records each storage's usage and latency over time on this node, in <lib>/history/<storage>. */
#include "base/offload.h"
#include "modules/health/monitor/storage-watch.h"

typedef struct History {
        Offload *files;  /* the thread for monitoring's local files */
        bool is_failing; /* the last write failed, which was logged */
} History;

/* Starts the thread for monitoring's files. Returns 0 or a negative errno. */
int history_init(Monitor *m);
/* Writes the samples that are still in memory. */
void history_deinit(Monitor *m);
/* Adds a sample to the storage's current minute. */
void history_record(Monitor *m, WatchedStorage *w, uint64_t total, uint64_t used, uint64_t latency_usec);
/*
 * Queues work for the thread of monitoring's files. Fails with -EAGAIN if too much is waiting; the caller then still
 * owns the work.
 */
int history_submit(Monitor *m, OffloadJob *work);
/* Removes the files of storages that are long gone. */
void history_prune(Monitor *m);

/* The reply of GET …/rrddata. It also updates the storage's forecast. */
void history_query(Monitor *m, const char *storage, Timeframe timeframe, bool is_max, reply_fn fn, void *userdata);
/* Replies as GET …/forecast does, and updates the storage's forecast. */
void history_query_forecast(Monitor *m, const char *storage, reply_fn fn, void *userdata);
