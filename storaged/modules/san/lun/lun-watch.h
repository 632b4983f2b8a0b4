/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What this node remembers about each of its LUNs, for their problems and metrics. */
#include "base/strmap.h"
#include "core/job/job.h"

typedef struct WatchedLun {
        LIST_ENTRY(WatchedLun) entry;
        StrMapEntry by_wwid;
        bool is_listed;
        uint64_t n_paths, n_active;
        /*
         * While paths are lost: the number of paths before the loss, the time of the loss (CLOCK_MONOTONIC), and the
         * paths' timeout. Otherwise all are 0.
         */
        uint64_t n_expected, lost_usec, timeout_s;
        char wwid[];
} WatchedLun;

typedef struct LunWatch {
        Core *core;
        LIST_HEAD(, WatchedLun) items;
        StrMap by_wwid;
        sd_event_source *timer;
        json_object *inventory; /* the last inventory of LUNs; or NULL */
        json_object *losses;    /* as saved for the next daemon: {wwid: {paths, since, timeout}}; or NULL */
} LunWatch;

/* Begins with the lost paths that the last daemon has saved. */
LunWatch *lun_watch_new(Core *c);
void lun_watch_free(LunWatch *table);
/* Returns this node's watch, or NULL in a passive core. */
LunWatch *lun_watch_get(const Core *c);
/*
 * Updates the watched LUNs from a new inventory. `inventory` is NULL if the kernel has only reported that something has
 * changed.
 */
void lun_watch_update(LunWatch *table, json_object *inventory);
/* Schedules a new inventory of the LUNs, unless the last one is still current. */
void lun_watch_request(LunWatch *table);
/* Waits until the inventory of LUNs is current. */
void job_lun_watch_read(Job *j);
