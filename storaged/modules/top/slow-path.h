/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides whether a path to a LUN is much slower than the others of its priority group. Does no I/O. */
#include "modules/top/counters.h"

/* A path becomes slow, and stops being slow, after this many minutes in a row. */
#define SLOW_PATH_MINUTES 3

/* What a path has done in one minute. */
typedef struct PathMinute {
        int64_t group;  /* the path's priority group */
        bool is_active; /* the path has not failed, and the array does not keep it on standby */
        IoCounters done;
} PathMinute;

/* The mean durations of a request on a slow path, and on the paths that it was compared with. */
typedef struct PathLag {
        double msec, others_msec;
} PathLag;

typedef struct SlowPath {
        bool is_slow;
        unsigned n_contrary; /* the minutes in a row that have contradicted `is_slow` */
        PathLag lag;         /* from the last minute in which the path lagged */
} SlowPath;

/*
 * Updates the state of paths[index] at the end of a minute. `paths` are all paths of one LUN, and `lun_requests` is the
 * number of requests that the LUN itself has completed in that minute.
 */
void slow_path_update(SlowPath *state, const PathMinute *paths, size_t n_paths, size_t index, uint64_t lun_requests);
