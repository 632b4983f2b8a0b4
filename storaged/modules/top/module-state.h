/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the module remembers. All of it is in memory only. */
#include "core/core.h"
#include "modules/top/disks.h"
#include "modules/top/luns.h"

/* Times are on CLOCK_MONOTONIC. */
typedef struct TopModuleState {
        Interval interval;
        MeteredLuns luns;
        MeteredDisks disks;
        bool is_sampling;                                /* a sample is scheduled or under way */
        uint64_t watched_until_usec, scraped_until_usec; /* until when `top` and Prometheus count as readers */
        int read_error;                                  /* why the counters could not be read, or 0 */
        uint64_t luns_current_until_usec;                /* afterwards, a watcher makes this node list its LUNs again */
        bool are_disks_current;                          /* no change was reported since they were listed */
        bool is_listing_luns;
        uint64_t disks_asked_usec;  /* when the last listing of the disks was begun */
        uint64_t disks_wanted_usec; /* the report for `top` is incomplete while the list of disks is older than this */
} TopModuleState;

TopModuleState *top_module_state(const Core *c);
