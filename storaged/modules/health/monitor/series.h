/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Holds the usage and latency of one storage at five time resolutions. The struct has a fixed size, and is also the
 * layout of the history file. These functions do no I/O.
 */
#include <stdbool.h>
#include <stdint.h>

#include "base/str.h"

#define SERIES_POINTS 70 /* the points of each timeframe, as in Proxmox VE 8 */

typedef enum Timeframe {
        TIMEFRAME_HOUR,
        TIMEFRAME_DAY,
        TIMEFRAME_WEEK,
        TIMEFRAME_MONTH,
        TIMEFRAME_YEAR,
        N_TIMEFRAMES
} Timeframe;

extern const char *const timeframe_names[N_TIMEFRAMES + 1];

typedef struct SeriesPoint {
        uint64_t n;  /* the number of samples; 0 if the point is unused */
        double time; /* the mean Unix time of the samples */
        double total, used, used_max;
        float latency, latency_max; /* the mean and the highest latency, in seconds */
} SeriesPoint;

typedef struct Series {
        uint64_t format, location;
        /*
         * The current point of each timeframe. Only these points still change, so keeping them together lets most
         * updates write one page.
         */
        SeriesPoint open[N_TIMEFRAMES];
        SeriesPoint closed[N_TIMEFRAMES][SERIES_POINTS];
} Series;

typedef struct Forecast {
        int64_t span;   /* the seconds of history behind the forecast; 0 if there are too few */
        int64_t growth; /* the growth of the used space, in bytes a day */
        int64_t full;   /* the Unix time at which the storage is full; 0 if not within a hundred years */
} Forecast;

/*
 * Validates a series that may contain any bytes, and drops damaged points. Drops all points if the format differs, or
 * if `location`, the fingerprint of the storage's location, has changed.
 */
void series_validate(Series *s, uint64_t location);
/* Merges `sample` into the point as one sample, whatever its own `n` is. */
void series_point_merge(SeriesPoint *p, const SeriesPoint *sample);
/* Merges a sample into its point of each timeframe. */
void series_add(Series *s, const SeriesPoint *sample);
/* Appends the JSON array of GET …/rrddata. */
void series_format(const Series *s, Timeframe timeframe, bool is_max, int64_t now, StrBuf *to);
/* How fast the usage grows, and when the storage will be full. */
Forecast series_forecast(const Series *s, int64_t now);
/* Returns when the storage would be full with `bytes` more space, or 0 if not within a hundred years. */
int64_t forecast_postpone(const Forecast *f, uint64_t bytes);
