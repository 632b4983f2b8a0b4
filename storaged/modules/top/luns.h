/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Measures this node's LUNs and their paths, and keeps each LUN's figures of the last hour. */
#include "modules/top/slow-path.h"

#define HISTORY_MINUTES 60

typedef struct MeteredPath {
        json_object *info; /* the LunPath of san.answers; borrowed from the inventory */
        IoCounters total, this_minute;
        SlowPath slow;
} MeteredPath;

typedef struct LunMinute {
        uint64_t minute; /* since 1970 */
        uint64_t usec;   /* the time that was measured */
        IoCounters done;
} LunMinute;

typedef struct MeteredLun {
        json_object *info; /* the Lun of san.answers; borrowed from the inventory */
        const char *wwid;
        VEC(MeteredPath) paths;
        IoCounters total;
        LunMinute *history; /* a ring of HISTORY_MINUTES entries, indexed by the minute */
} MeteredLun;

typedef struct MeteredLuns {
        json_object *inventory; /* the array of LUNs from modules/san/lun/lun.h; NULL until the first one arrives */
        VEC(MeteredLun) all;
        bool has_san;       /* some LUN is outside the node */
        uint64_t minute;    /* the minute of the last sample, since 1970 */
        uint64_t n_minutes; /* how often the paths have been compared */
} MeteredLuns;

void metered_luns_deinit(MeteredLuns *luns);
/* Takes a reference to a new array of LUNs. The LUNs and paths that are still there keep their figures. */
void metered_luns_update(MeteredLuns *luns, json_object *inventory);
MeteredLun *metered_luns_find(const MeteredLuns *luns, const char *wwid);
/* Adds an interval to the totals and the history. If `minute` is a new one, first compares the paths. */
void metered_luns_record(MeteredLuns *luns, const Interval *interval, uint64_t minute);

IoActivity metered_lun_measure(const MeteredLun *lun, const Interval *interval);
IoActivity metered_path_measure(const MeteredPath *path, const Interval *interval);
/* Returns "failed", "standby", "slow" or "ok". */
const char *metered_path_get_state(const MeteredPath *path);
/* These functions return a port's address or name, or "-" if the transport has no ports. */
const char *metered_path_get_node_port(const MeteredPath *path);
const char *metered_path_get_array_port(const MeteredPath *path);
