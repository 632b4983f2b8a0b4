/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The format of /proc/diskstats is described in the kernel's Documentation/admin-guide/iostats.rst. */
#include "modules/top/counters.h"

#include <stdio.h>
#include <sys/sysmacros.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/parse.h"
#include "base/try.h"
#include "wire/json-literal.h"

#define SECTOR_BYTES 512 /* the kernel counts in this unit, whatever the device's sector size is */

/* The first numbers after a device's name. */
enum field {
        READS,
        READS_MERGED,
        READ_SECTORS,
        READ_MSEC,
        WRITES,
        WRITES_MERGED,
        WRITE_SECTORS,
        WRITE_MSEC,
        IN_FLIGHT,
        BUSY_MSEC,
        WEIGHTED_MSEC,
        DISCARDS,
        N_FIELDS
};

/* Copies the next word of the line, and advances *at. */
static int take_word(const char **at, char *ret, size_t size)
{
        const char *start = *at + strspn(*at, " ");
        size_t len = strcspn(start, " \n");

        if (len == 0 || len >= size)
                return -EINVAL;
        memcpy(ret, start, len);
        ret[len] = '\0';
        *at = start + len;
        return 0;
}

static int take_number(const char **at, uint64_t *ret)
{
        char word[24];

        TRY(take_word(at, word, sizeof(word)));
        return parse_u64(word, ret);
}

static int parse_line(const char *line, DeviceStats *ret)
{
        uint64_t major, minor, field[N_FIELDS];

        TRY(take_number(&line, &major));
        TRY(take_number(&line, &minor));
        TRY(take_word(&line, ret->name, sizeof(ret->name)));
        for (size_t i = 0; i < N_FIELDS; i++)
                TRY(take_number(&line, &field[i]));
        ret->counters.of[IO_READ] = (IoCount) { field[READS], field[READ_SECTORS] * SECTOR_BYTES, field[READ_MSEC] };
        ret->counters.of[IO_WRITE] =
                (IoCount) { field[WRITES], field[WRITE_SECTORS] * SECTOR_BYTES, field[WRITE_MSEC] };
        ret->number = makedev((unsigned) major, (unsigned) minor);
        ret->in_flight = field[IN_FLIGHT];
        ret->discards = field[DISCARDS];
        return 0;
}

static int compare_with_name(const void *name, const void *device)
{
        return strcmp(name, ((const DeviceStats *) device)->name);
}

static int compare_devices(const void *a, const void *b)
{
        return compare_with_name(((const DeviceStats *) a)->name, b);
}

int disk_stats_parse(const char *text, DiskStats *ret)
{
        while (*text) {
                DeviceStats device = { 0 };

                if (parse_line(text, &device) >= 0)
                        VEC_APPEND(ret, device);
                text += strcspn(text, "\n");
                text += strspn(text, "\n");
        }
        if (ret->n > 0)
                qsort(ret->items, ret->n, sizeof(DeviceStats), compare_devices);
        return 0;
}

void disk_stats_deinit(DiskStats *stats)
{
        VEC_DEINIT(stats);
}

static const DeviceStats *disk_stats_find(const DiskStats *stats, const char *name)
{
        if (!name || stats->n == 0)
                return NULL;
        return bsearch(name, stats->items, stats->n, sizeof(DeviceStats), compare_with_name);
}

static int compare_with_number(const void *number, const void *device)
{
        const dev_t a = *(const dev_t *) number, b = (*(const DeviceStats *const *) device)->number;

        return (a > b) - (a < b);
}

static int compare_numbers(const void *a, const void *b)
{
        return compare_with_number(&(*(const DeviceStats *const *) a)->number, b);
}

static void sort_by_number(Interval *interval)
{
        free(interval->by_number);
        interval->by_number = xcalloc(interval->after.n, sizeof(*interval->by_number));
        for (size_t i = 0; i < interval->after.n; i++)
                interval->by_number[i] = &interval->after.items[i];
        qsort(interval->by_number, interval->after.n, sizeof(*interval->by_number), compare_numbers);
}

const char *interval_get_name(const Interval *interval, dev_t number)
{
        const DeviceStats *const *found;

        if (interval->after.n == 0)
                return NULL;
        found = bsearch(&number, interval->by_number, interval->after.n, sizeof(*found), compare_with_number);
        return found ? (*found)->name : NULL;
}

void interval_advance(Interval *interval, DiskStats *stats, uint64_t usec)
{
        disk_stats_deinit(&interval->before);
        interval->before = interval->after;
        interval->after = *stats;
        sort_by_number(interval);
        interval->usec = interval->end_usec > 0 ? usec - interval->end_usec : 0;
        interval->end_usec = usec;
        *stats = (DiskStats) { 0 };
}

void interval_deinit(Interval *interval)
{
        disk_stats_deinit(&interval->before);
        disk_stats_deinit(&interval->after);
        free(interval->by_number);
        *interval = (Interval) { 0 };
}

/* Returns false if a counter has gone backwards, which means that a new device has taken the name. */
static bool subtract(const IoCount *before, const IoCount *after, IoCount *ret)
{
        /* The kernel prints the time with 32 bits, so it overflows within days on a busy device. */
        uint32_t msec = (uint32_t) (after->msec - before->msec);

        if (after->requests < before->requests || after->bytes < before->bytes || msec > INT32_MAX)
                return false;
        *ret = (IoCount) { after->requests - before->requests, after->bytes - before->bytes, msec };
        return true;
}

bool io_counters_subtract(const IoCounters *before, const IoCounters *after, IoCounters *ret)
{
        IoCounters done;

        for (size_t i = 0; i < IO_DIRECTIONS; i++)
                if (!subtract(&before->of[i], &after->of[i], &done.of[i]))
                        return false;
        *ret = done;
        return true;
}

void io_activity_add(IoActivity *activity, const Interval *interval, const char *device)
{
        const DeviceStats *before = disk_stats_find(&interval->before, device);
        const DeviceStats *after = disk_stats_find(&interval->after, device);
        IoCounters done;

        if (!after)
                return;
        activity->is_counted = true;
        activity->in_flight += after->in_flight;
        if (!before || !io_counters_subtract(&before->counters, &after->counters, &done))
                return;
        io_counters_add(&activity->done, &done);

        const bool has_progress = io_counters_get_requests(&done) > 0 || after->discards != before->discards;
        activity->is_stalled |= before->in_flight > 0 && after->in_flight > 0 && !has_progress;
}

void io_counters_add(IoCounters *sum, const IoCounters *more)
{
        for (size_t i = 0; i < IO_DIRECTIONS; i++) {
                sum->of[i].requests += more->of[i].requests;
                sum->of[i].bytes += more->of[i].bytes;
                sum->of[i].msec += more->of[i].msec;
        }
}

uint64_t io_counters_get_requests(const IoCounters *counters)
{
        return counters->of[IO_READ].requests + counters->of[IO_WRITE].requests;
}

/* Returns a number that is written with only that many decimals. */
static json_object *rounded(double value, int decimals)
{
        char text[48];

        (void) snprintf(text, sizeof(text), "%.*f", decimals, value);
        return json_checked(json_object_new_double_s(strtod(text, NULL), text));
}

static json_object *per_second(uint64_t count, uint64_t usec)
{
        return rounded((double) count * USEC_PER_SEC / (double) usec, 1);
}

/* Returns the mean duration of a request in seconds, or NULL if there was no request. */
static json_object *mean_latency(uint64_t msec, uint64_t requests)
{
        return requests > 0 ? rounded((double) msec / 1000 / (double) requests, 6) : NULL;
}

void io_counters_describe(const IoCounters *done, uint64_t usec, json_object *row)
{
        const IoCount *reads = &done->of[IO_READ], *writes = &done->of[IO_WRITE];
        uint64_t requests = io_counters_get_requests(done);

        JSON_SET(row, J_VALUE("iops", per_second(requests, usec)),
                 J_VALUE("read_iops", per_second(reads->requests, usec)),
                 J_VALUE("write_iops", per_second(writes->requests, usec)),
                 J_VALUE("throughput", per_second(reads->bytes + writes->bytes, usec)),
                 J_VALUE("read_throughput", per_second(reads->bytes, usec)),
                 J_VALUE("write_throughput", per_second(writes->bytes, usec)),
                 J_VALUE("latency", mean_latency(reads->msec + writes->msec, requests)),
                 J_VALUE("read_latency", mean_latency(reads->msec, reads->requests)),
                 J_VALUE("write_latency", mean_latency(writes->msec, writes->requests)));
}
