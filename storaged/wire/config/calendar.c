/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/config/calendar.h"

#include <errno.h>
#include <strings.h>
#include <time.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/message.h"
#include "base/parse.h"

#define WORD_BITS 64

static const struct {
        int first, last;
} ranges[CALENDAR_FIELDS] = {
        [CALENDAR_WEEKDAY] = { 0, 6 }, [CALENDAR_YEAR] = { 1970, 2199 }, [CALENDAR_MONTH] = { 1, 12 },
        [CALENDAR_DAY] = { 1, 31 },    [CALENDAR_HOUR] = { 0, 23 },      [CALENDAR_MINUTE] = { 0, 59 },
        [CALENDAR_SECOND] = { 0, 59 },
};

static const char *const weekdays[] = { "monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday" };

static const struct {
        const char *word, *meaning;
} shorthands[] = {
        { "minutely", "*:*" },          { "hourly", "*:00" },
        { "daily", "00:00" },           { "weekly", "mon" },
        { "monthly", "*-01" },          { "quarterly", "01,04,07,10-01" },
        { "semiannually", "01,07-01" }, { "semi-annually", "01,07-01" },
        { "yearly", "01-01" },          { "annually", "01-01" },
};

static bool has(const Calendar *c, enum calendar_field field, int value)
{
        const unsigned bit = (unsigned) (value - ranges[field].first);

        if (value < ranges[field].first || value > ranges[field].last)
                return false;
        return c->bits[field][bit / WORD_BITS] >> bit % WORD_BITS & 1;
}

/* --- parsing; these functions cut up their text, and return whether it is valid */

static bool parse_value(enum calendar_field field, const char *text, int *ret)
{
        uint64_t number;

        if (field == CALENDAR_WEEKDAY) {
                for (*ret = 0; *ret < (int) ELEMENTSOF(weekdays); ++*ret)
                        if (strncasecmp(text, weekdays[*ret], 3) == 0 &&
                            (!text[3] || strcasecmp(text, weekdays[*ret]) == 0))
                                return true;
                return false;
        }
        if (parse_u64(text, &number) < 0 || number < (uint64_t) ranges[field].first ||
            number > (uint64_t) ranges[field].last)
                return false;
        *ret = (int) number;
        return true;
}

/* Parses one of "*", "5" and "5..9", each with an optional step such as "/2". */
static bool parse_item(Calendar *c, enum calendar_field field, char *item)
{
        char *step_text = item, *range = strsep(&step_text, "/"), *dots = strstr(range, "..");
        int from = ranges[field].first, to = ranges[field].last;
        uint64_t step = 1;

        if (step_text && parse_u64(step_text, &step) < 0)
                return false;
        if (step == 0 || step > (uint64_t) to)
                return false;
        if (dots) {
                *dots = '\0';
                if (!parse_value(field, range, &from) || !parse_value(field, dots + 2, &to))
                        return false;
        } else if (!str_eq(range, "*")) {
                if (!parse_value(field, range, &from))
                        return false;
                to = step_text ? to : from;
        }
        if (field == CALENDAR_WEEKDAY && to < from) /* as in sat..mon */
                to += (int) ELEMENTSOF(weekdays);
        for (int value = from; value <= to; value += (int) step) {
                const int bit = (value - ranges[field].first) % (ranges[field].last - ranges[field].first + 1);

                c->bits[field][bit / WORD_BITS] |= UINT64_C(1) << bit % WORD_BITS;
        }
        return from <= to;
}

static bool parse_field(Calendar *c, enum calendar_field field, char *text)
{
        memset(c->bits[field], 0, sizeof(c->bits[field]));
        while (text)
                if (!parse_item(c, field, strsep(&text, ",")))
                        return false;
        return true;
}

/* Parses the fields from `first` on, which `separator` divides. */
static bool parse_fields(Calendar *c, enum calendar_field first, enum calendar_field last, char *text,
                         const char *separator)
{
        for (enum calendar_field field = first; text; field++)
                if (field > last || !parse_field(c, field, strsep(&text, separator)))
                        return false;
        return true;
}

static bool parse_date(Calendar *c, char *text)
{
        const bool has_year = strchr(text, '-') != strrchr(text, '-');

        return parse_fields(c, has_year ? CALENDAR_YEAR : CALENDAR_MONTH, CALENDAR_DAY, text, "-");
}

/* A time without a colon has only minutes, and so applies to each hour. */
static bool parse_time(Calendar *c, char *text)
{
        if (strchr(text, ':'))
                return parse_fields(c, CALENDAR_HOUR, CALENDAR_SECOND, text, ":");
        memset(c->bits[CALENDAR_HOUR], 0xff, sizeof(c->bits[CALENDAR_HOUR]));
        return parse_field(c, CALENDAR_MINUTE, text);
}

static bool parse_words(Calendar *c, const StrList *words)
{
        char **word = words->items, **end = word + words->n;

        if (strchr("mtwfsMTWFS", (*word)[0]) && !parse_field(c, CALENDAR_WEEKDAY, *word++))
                return false;
        if (word < end && strchr(*word, '-') && !parse_date(c, *word++))
                return false;
        if (word < end && !parse_time(c, *word++))
                return false;
        return word == end;
}

static bool parse_text(Calendar *c, const char *text)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;

        alloc_check(strlist_split(&words, text, " \t") >= 0);
        c->is_utc = words.n > 0 && strcasecmp(words.items[words.n - 1], "UTC") == 0;
        if (c->is_utc) {
                words.n--;
                free(TAKE(words.items[words.n]));
        }
        for (size_t i = 0; words.n == 1 && i < ELEMENTSOF(shorthands); i++)
                if (str_eq(words.items[0], shorthands[i].word))
                        str_assign(&words.items[0], shorthands[i].meaning);
        return words.n > 0 && parse_words(c, &words);
}

int calendar_parse(const char *text, Calendar *ret, struct storaged_error *err)
{
        Calendar c = { 0 };

        /* The default is each day, at midnight. */
        for (enum calendar_field field = CALENDAR_WEEKDAY; field <= CALENDAR_DAY; field++)
                memset(c.bits[field], 0xff, sizeof(c.bits[field]));
        for (enum calendar_field field = CALENDAR_HOUR; field <= CALENDAR_SECOND; field++)
                c.bits[field][0] = 1;
        if (!parse_text(&c, text) || calendar_next(&c, 0) == CALENDAR_NEVER)
                return error_set_param(err, -EINVAL, "schedule",
                                       MSG(INVALID_SCHEDULE, "invalid schedule '%.128s': use days and a time, such as "
                                                             "'02:00', 'mon..fri 22:30' or '*-01 03:00'"),
                                       text);
        *ret = c;
        return 0;
}

/* --- finding the next time */

static int64_t to_seconds(const Calendar *c, struct tm tm)
{
        tm.tm_isdst = -1;
        return c->is_utc ? timegm(&tm) : mktime(&tm);
}

/* Returns the day's first scheduled time that is later than `after`, and not before that second of the day. */
static int64_t find_in_day(const Calendar *c, struct tm day, int first_second, int64_t after)
{
        for (int minute = first_second / 60; minute < 24 * 60; minute++) {
                day.tm_hour = minute / 60;
                day.tm_min = minute % 60;
                if (!has(c, CALENDAR_HOUR, day.tm_hour) || !has(c, CALENDAR_MINUTE, day.tm_min))
                        continue;
                for (day.tm_sec = 0; day.tm_sec < 60; day.tm_sec++) {
                        const bool is_scheduled =
                                minute * 60 + day.tm_sec >= first_second && has(c, CALENDAR_SECOND, day.tm_sec);
                        const int64_t time = is_scheduled ? to_seconds(c, day) : after;

                        if (time > after)
                                return time;
                }
        }
        return CALENDAR_NEVER;
}

/* Moves on to the next day, or to the next month if nothing is scheduled in this one. */
static void advance(const Calendar *c, struct tm *day)
{
        if (has(c, CALENDAR_YEAR, day->tm_year + 1900) && has(c, CALENDAR_MONTH, day->tm_mon + 1)) {
                day->tm_mday++;
        } else {
                day->tm_mday = 1;
                day->tm_mon++;
        }
        day->tm_hour = day->tm_min = day->tm_sec = 0;
        (void) timegm(day); /* only normalizes the date, and sets its weekday */
}

static bool has_day(const Calendar *c, const struct tm *day)
{
        const bool has_month = has(c, CALENDAR_YEAR, day->tm_year + 1900) && has(c, CALENDAR_MONTH, day->tm_mon + 1);

        return has_month && has(c, CALENDAR_DAY, day->tm_mday) && has(c, CALENDAR_WEEKDAY, (day->tm_wday + 6) % 7);
}

int64_t calendar_next(const Calendar *c, int64_t after)
{
        const time_t start = after < 0 ? 0 : (time_t) after;
        int first_second;
        struct tm day;

        if (!(c->is_utc ? gmtime_r(&start, &day) : localtime_r(&start, &day)))
                return CALENDAR_NEVER;
        first_second = day.tm_hour * 3600 + day.tm_min * 60 + day.tm_sec + 1;
        for (; day.tm_year <= ranges[CALENDAR_YEAR].last - 1900; advance(c, &day), first_second = 0) {
                const int64_t time = has_day(c, &day) ? find_in_day(c, day, first_second, after) : CALENDAR_NEVER;

                if (time != CALENDAR_NEVER)
                        return time;
        }
        return CALENDAR_NEVER;
}
