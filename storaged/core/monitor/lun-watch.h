/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What monitoring remembers about each LUN of this node. */
#include "base/strmap.h"
#include "core/core.h"

typedef struct Monitor Monitor;

typedef struct WatchedLun {
        LIST_ENTRY(WatchedLun) entry;
        StrMapEntry by_wwid;
        uint64_t state; /* fingerprint */
        bool is_listed;
        uint64_t n_paths, n_active;
        /* While paths are lost: how many there were, since when (CLOCK_MONOTONIC), and their timeout. Else 0. */
        uint64_t n_expected, lost_usec, timeout_s;
        char wwid[];
} WatchedLun;

typedef struct LunWatch {
        LIST_HEAD(, WatchedLun) items;
        StrMap by_wwid;
        sd_event_source *timer;
        json_object *losses; /* as saved for the next daemon: {wwid: {paths, since, timeout}}; or NULL */
} LunWatch;

void lun_watch_init(Monitor *m);
void lun_watch_deinit(LunWatch *w);
/* As CoreEvents.luns_changed. */
void lun_watch_update(Monitor *m, json_object *inventory);
