/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docs/dev/decisions/0051-monitoring.md gives the reasons for these rules. */
#include "modules/top/slow-path.h"

#include <sys/param.h>

#include "base/alloc.h"

#define SLOW_FACTOR 4
/* The following limits are for one minute. */
#define LUN_REQUESTS_MIN 60  /* with fewer requests, the LUN is idle */
#define PATH_REQUESTS_MIN 10 /* with fewer requests, a path's mean latency says too little */
#define LOST_MSEC_MIN 1000   /* the time that a path's requests must lose in all, compared with the other paths */

static uint64_t count_group_requests(const PathMinute *paths, size_t n_paths, int64_t group)
{
        uint64_t sum = 0;

        for (size_t i = 0; i < n_paths; i++)
                if (paths[i].group == group)
                        sum += io_counters_get_requests(&paths[i].done);
        return sum;
}

/* Tells whether the group carries the LUN's I/O. The other groups are on standby, but a path checker may read there. */
static bool is_busiest_group(const PathMinute *paths, size_t n_paths, int64_t group)
{
        uint64_t own = count_group_requests(paths, n_paths, group);

        for (size_t i = 0; i < n_paths; i++)
                if (paths[i].group != group && count_group_requests(paths, n_paths, paths[i].group) >= own)
                        return false;
        return true;
}

static bool is_comparable(const PathMinute *path, enum io_direction direction)
{
        return path->is_active && path->done.of[direction].requests >= PATH_REQUESTS_MIN;
}

static double get_latency(const IoCount *count)
{
        return (double) count->msec / (double) count->requests;
}

/* Estimates how long the path `other` would take for a request of the path `own`, which may be larger. */
static double estimate_latency(const IoCount *own, const IoCount *other)
{
        double own_size = (double) own->bytes / (double) own->requests;
        double other_size = (double) other->bytes / (double) other->requests;

        return get_latency(other) * MAX(1, own_size / MAX(1, other_size));
}

static int compare_doubles(const void *a, const void *b)
{
        double x = *(const double *) a, y = *(const double *) b;

        return (x > y) - (x < y);
}

/* Compares a path with the median of the others in its group. Sets *ret only if the path lags. */
static bool lags_in_direction(const PathMinute *paths, size_t n_paths, size_t index, enum io_direction direction,
                              PathLag *ret)
{
        AUTO(freep) double *others = xcalloc(n_paths, sizeof(*others));
        const IoCount *own = &paths[index].done.of[direction];
        size_t n_others = 0;
        PathLag lag;

        if (!is_comparable(&paths[index], direction))
                return false;
        for (size_t i = 0; i < n_paths; i++)
                if (i != index && paths[i].group == paths[index].group && is_comparable(&paths[i], direction))
                        others[n_others++] = estimate_latency(own, &paths[i].done.of[direction]);
        if (n_others == 0)
                return false;
        qsort(others, n_others, sizeof(*others), compare_doubles);
        lag = (PathLag) { get_latency(own), others[(n_others - 1) / 2] };
        if (lag.msec < SLOW_FACTOR * lag.others_msec)
                return false;
        if ((lag.msec - lag.others_msec) * (double) own->requests < LOST_MSEC_MIN)
                return false;
        *ret = lag;
        return true;
}

void slow_path_update(SlowPath *state, const PathMinute *paths, size_t n_paths, size_t index, uint64_t lun_requests)
{
        bool is_in_use = lun_requests >= LUN_REQUESTS_MIN && is_busiest_group(paths, n_paths, paths[index].group);
        bool lags = is_in_use && (lags_in_direction(paths, n_paths, index, IO_READ, &state->lag) ||
                                  lags_in_direction(paths, n_paths, index, IO_WRITE, &state->lag));

        state->n_contrary = lags == state->is_slow ? 0 : state->n_contrary + 1;
        if (state->n_contrary < SLOW_PATH_MINUTES)
                return;
        state->is_slow = lags;
        state->n_contrary = 0;
}
