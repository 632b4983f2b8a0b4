/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What monitoring remembers about each LUN of this node. */
#include "base/strmap.h"
#include "core/job/job.h"

typedef struct Monitor Monitor;

typedef struct WatchedLun {
        LIST_ENTRY(WatchedLun) entry;
        StrMapEntry by_wwid;
        uint64_t state; /* a fingerprint of the LUN's last state */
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
        LIST_HEAD(, WatchedLun) items;
        StrMap by_wwid;
        sd_event_source *timer;
        json_object *inventory; /* the last inventory of LUNs; or NULL */
        json_object *losses;    /* as saved for the next daemon: {wwid: {paths, since, timeout}}; or NULL */
} LunWatch;

/* Reads the lost paths that the last daemon has saved. */
void lun_watch_init(Monitor *m);
/* Forgets all LUNs. */
void lun_watch_deinit(LunWatch *w);
/*
 * Updates the watched LUNs from a new inventory. `inventory` is NULL if the kernel has only reported that something has
 * changed.
 */
void lun_watch_update(Monitor *m, json_object *inventory);
/* Schedules a new inventory of the LUNs, unless the last one is still current. */
void lun_watch_request(Monitor *m);
/* Waits until the inventory of LUNs is current. */
void job_lun_watch_read(Job *j);
