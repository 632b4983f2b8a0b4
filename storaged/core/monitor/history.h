/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The history of each storage on this node, in <lib>/history/<storage>. */
#include "core/monitor/background.h"
#include "core/monitor/storage-watch.h"

typedef struct History {
        Background files;
        bool is_failing; /* the last write failed, which was logged */
} History;

int history_init(Monitor *m);
/* Writes the samples that are still in memory. */
void history_deinit(Monitor *m);
void history_record(Monitor *m, WatchedStorage *w, uint64_t total, uint64_t used, uint64_t latency_usec);
/* Removes the files of storages that are long gone. */
void history_prune(Monitor *m);

/* The replies of GET …/rrddata and GET …/forecast. Both update the storage's forecast. */
void history_query(Monitor *m, const char *storage, Timeframe timeframe, bool is_max, reply_fn fn, void *userdata);
void history_query_forecast(Monitor *m, const char *storage, reply_fn fn, void *userdata);
