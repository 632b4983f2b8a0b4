/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Schedules in the form of Proxmox VE's calendar events, such as "mon..fri 02:30". Fuzzed.
 *
 *      [WEEKDAYS] [[YEARS-]MONTHS-DAYS] [[HOURS:]MINUTES[:SECONDS]] [UTC]
 */
#include <stdbool.h>
#include <stdint.h>

#include <storaged/error.h>

#define CALENDAR_NEVER INT64_MAX

enum calendar_field {
        CALENDAR_WEEKDAY, /* Monday is 0 */
        CALENDAR_YEAR,
        CALENDAR_MONTH,
        CALENDAR_DAY,
        CALENDAR_HOUR,
        CALENDAR_MINUTE,
        CALENDAR_SECOND,
        CALENDAR_FIELDS,
};

typedef struct Calendar {
        /* There is a bit for each value that matches, counted from the field's lowest value. */
        uint64_t bits[CALENDAR_FIELDS][4];
        bool is_utc;
} Calendar;

/* Returns -EINVAL, with the parameter "schedule", if the text is invalid or names no day that exists. */
int calendar_parse(const char *text, Calendar *ret, struct storaged_error *err);
/*
 * Returns the first scheduled time that is later than `after`, or CALENDAR_NEVER. Both are seconds since 1970. A time
 * of day that occurs twice at the end of summer time counts only once.
 */
int64_t calendar_next(const Calendar *c, int64_t after);
