/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Parses the kernel's I/O counters of block devices (/proc/diskstats), and calculates with them. Does no I/O. */
#include <sys/types.h>

#include "base/vec.h"
#include "wire/json.h"

enum io_direction { IO_READ, IO_WRITE, IO_DIRECTIONS };

/* The completed requests of one direction. */
typedef struct IoCount {
        uint64_t requests, bytes;
        uint64_t msec; /* the sum of the requests' durations */
} IoCount;

typedef struct IoCounters {
        IoCount of[IO_DIRECTIONS];
} IoCounters;

typedef struct DeviceStats {
        char name[32]; /* sda, dm-3 */
        dev_t number;  /* 0 for the hidden paths of native NVMe multipath */
        IoCounters counters;
        uint64_t in_flight, discards;
} DeviceStats;

/* The counters of all block devices at one moment, sorted by name. */
typedef VEC(DeviceStats) DiskStats;

/* The last two readings of the counters. */
typedef struct Interval {
        DiskStats before, after;
        const DeviceStats **by_number; /* the devices of `after`, sorted by number */
        uint64_t end_usec;             /* the time of the second reading, on CLOCK_MONOTONIC */
        uint64_t usec;                 /* the time between the readings; 0 until there are two */
} Interval;

/* What one or more devices have done between two readings of their counters. */
typedef struct IoActivity {
        bool is_counted; /* false if the kernel has no counters for any of the devices */
        IoCounters done;
        uint64_t in_flight; /* the unfinished requests at the second reading */
        bool is_stalled;    /* a device had unfinished requests at both readings, and has completed none */
} IoActivity;

/* Parses the text of /proc/diskstats into the empty *ret, and skips invalid lines. Returns 0 or -ENOMEM. */
int disk_stats_parse(const char *text, DiskStats *ret);
void disk_stats_deinit(DiskStats *stats);

/* Makes a new reading the end of the interval, and leaves `stats` empty. */
void interval_advance(Interval *interval, DiskStats *stats, uint64_t usec);
void interval_deinit(Interval *interval);
/* Returns the name that the device with this number had at the second reading, borrowed; or NULL. */
const char *interval_get_name(const Interval *interval, dev_t number);

/* Adds what the device has done in the interval. A device that is new, or was replaced, counts as idle. */
void io_activity_add(IoActivity *activity, const Interval *interval, const char *device);
void io_counters_add(IoCounters *sum, const IoCounters *more);
/* Returns false if a counter has gone backwards. */
bool io_counters_subtract(const IoCounters *before, const IoCounters *after, IoCounters *ret);
uint64_t io_counters_get_requests(const IoCounters *counters);
/* Adds the members of IoRates (top.answers) to `row`, for requests that were completed within `usec`. */
void io_counters_describe(const IoCounters *done, uint64_t usec, json_object *row);
