/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stores a storage's usage and latency as time series. Each point carries its own time, by which outdated points are
 * recognized. So gaps and changes of the clock need no bookkeeping.
 */
#include "modules/health/monitor/series.h"

#include "wire/json.h"

#define FORMAT UINT64_C(0x3174736968647473) /* "stdhist1" on a little-endian machine */
#define DAY_S 86400
#define TIME_MAX 1e12
#define BYTES_MAX 9e18
#define FORECAST_SPAN_MIN_S 3600
#define FORECAST_HORIZON_S (36500.0 * DAY_S)

const char *const timeframe_names[N_TIMEFRAMES + 1] = { "hour", "day", "week", "month", "year" };
static const int64_t steps[N_TIMEFRAMES] = { 60, 1800, 10800, 43200, 604800 };

/* Whether the value is between 0 and `max`. NaN is not. */
static bool is_within(double value, double max)
{
        return value >= 0 && value <= max;
}

static bool point_is_valid(const SeriesPoint *p)
{
        return p->n > 0 && p->n < UINT32_MAX && is_within(p->time, TIME_MAX) && is_within(p->total, BYTES_MAX) &&
               is_within(p->used, BYTES_MAX) && is_within(p->used_max, BYTES_MAX) && is_within(p->latency, DAY_S) &&
               is_within(p->latency_max, DAY_S);
}

void series_validate(Series *s, uint64_t location)
{
        if (s->format != FORMAT || s->location != location) {
                memset(s, 0, sizeof(*s));
                s->format = FORMAT;
                s->location = location;
        }
        for (Timeframe t = 0; t < N_TIMEFRAMES; t++) {
                if (!point_is_valid(&s->open[t]))
                        s->open[t] = (SeriesPoint) { 0 };
                for (size_t i = 0; i < SERIES_POINTS; i++)
                        if (!point_is_valid(&s->closed[t][i]))
                                s->closed[t][i] = (SeriesPoint) { 0 };
        }
}

void series_point_merge(SeriesPoint *p, const SeriesPoint *sample)
{
        double n = (double) ++p->n;

        p->time += (sample->time - p->time) / n;
        p->used += (sample->used - p->used) / n;
        p->latency += (sample->latency - p->latency) / (float) n;
        p->total = sample->total;
        if (sample->used_max > p->used_max)
                p->used_max = sample->used_max;
        if (sample->latency_max > p->latency_max)
                p->latency_max = sample->latency_max;
}

static int64_t slot_of(const SeriesPoint *p, Timeframe t)
{
        return (int64_t) p->time / steps[t];
}

static const SeriesPoint *find_point(const Series *s, Timeframe t, int64_t slot)
{
        const SeriesPoint *p = &s->open[t];

        if (slot < 0)
                return NULL;
        if (p->n == 0 || slot_of(p, t) != slot)
                p = &s->closed[t][slot % SERIES_POINTS];
        return p->n > 0 && slot_of(p, t) == slot ? p : NULL;
}

void series_add(Series *s, const SeriesPoint *sample)
{
        if (!point_is_valid(sample))
                return;
        for (Timeframe t = 0; t < N_TIMEFRAMES; t++) {
                const SeriesPoint *known = find_point(s, t, slot_of(sample, t));
                SeriesPoint point = known ? *known : (SeriesPoint) { 0 };

                if (known != &s->open[t] && s->open[t].n > 0)
                        s->closed[t][slot_of(&s->open[t], t) % SERIES_POINTS] = s->open[t];
                series_point_merge(&point, sample);
                s->open[t] = point;
        }
}

void series_format(const Series *s, Timeframe timeframe, bool is_max, int64_t now, StrBuf *to)
{
        int64_t last = now / steps[timeframe];

        jsonw_array_begin(to);
        for (int64_t slot = last - SERIES_POINTS + 1; slot <= last; slot++) {
                const SeriesPoint *p = find_point(s, timeframe, slot);

                jsonw_object_begin(to);
                jsonw_key(to, "time");
                jsonw_int(to, slot * steps[timeframe]);
                if (p) {
                        jsonw_add_uint(to, "total", (uint64_t) p->total);
                        jsonw_add_uint(to, "used", (uint64_t) (is_max ? p->used_max : p->used));
                        jsonw_key(to, "latency");
                        strbuf_addf(to, "%.6f", is_max ? p->latency_max : p->latency);
                }
                jsonw_object_end(to);
        }
        jsonw_array_end(to);
}

/* Collects the points of a timeframe, oldest first, and returns their number. */
static size_t collect(const Series *s, Timeframe t, int64_t now, const SeriesPoint *ret[static SERIES_POINTS])
{
        size_t n = 0;

        for (int64_t age = SERIES_POINTS - 1; age >= 0; age--) {
                const SeriesPoint *p = find_point(s, t, now / steps[t] - age);

                if (p)
                        ret[n++] = p;
        }
        return n;
}

/* Returns the growth in bytes a second, by least squares. */
static double slope_of(const SeriesPoint *const *points, size_t n)
{
        double mean_time = 0, covariance = 0, variance = 0;

        for (size_t i = 0; i < n; i++)
                mean_time += (points[i]->time - points[0]->time) / (double) n;
        for (size_t i = 0; i < n; i++) {
                double time = points[i]->time - points[0]->time - mean_time;

                covariance += time * (points[i]->used - points[0]->used);
                variance += time * time;
        }
        return covariance / variance;
}

/*
 * Predicts the storage's growth. The last month's points are preferred, so that daily and weekly cycles of backups
 * cancel out.
 */
Forecast series_forecast(const Series *s, int64_t now)
{
        const SeriesPoint *points[SERIES_POINTS], *latest = &s->open[TIMEFRAME_HOUR];

        for (Timeframe t = TIMEFRAME_MONTH; t >= TIMEFRAME_DAY; t--) {
                size_t n = collect(s, t, now, points);
                double slope, room = latest->total > latest->used ? latest->total - latest->used : 0;
                Forecast f = { 0 };

                if (n < 3 || points[n - 1]->time - points[0]->time < FORECAST_SPAN_MIN_S)
                        continue;
                slope = slope_of(points, n);
                if (!is_within((slope < 0 ? -slope : slope) * DAY_S, BYTES_MAX))
                        continue;
                f.span = (int64_t) (points[n - 1]->time - points[0]->time);
                f.growth = (int64_t) (slope * DAY_S);
                if (f.growth > 0 && room / slope < FORECAST_HORIZON_S)
                        f.full = (int64_t) (latest->time + room / slope);
                return f;
        }
        return (Forecast) { 0 };
}

int64_t forecast_postpone(const Forecast *f, uint64_t bytes)
{
        double seconds = f->full ? (double) bytes / (double) f->growth * DAY_S : 0;

        return seconds < FORECAST_HORIZON_S ? f->full + (int64_t) seconds : 0;
}
