/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the list of ignored lines of each configuration file. The lists are global, like the log, because some files
 * are read in threads that have no other context.
 */
#include "base/ignored.h"

#include <pthread.h>

#include "base/log.h"
#include "base/str.h"

typedef struct Report {
        const char *file;
        IgnoredLines lines;
} Report;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static VEC(Report) reports;

void ignored_deinit(IgnoredLines *list)
{
        for (size_t i = 0; i < list->n; i++)
                free(list->items[i].text);
        VEC_DEINIT(list);
}

int ignored_add(IgnoredLines *list, unsigned line, const char *fmt, ...)
{
        IgnoredLine item = { line, NULL };
        size_t at;
        va_list ap;
        int r;

        if (!list || list->n >= IGNORED_MAX)
                return 0;
        va_start(ap, fmt);
        r = str_vprintf(&item.text, fmt, ap);
        va_end(ap);
        if (r < 0 || VEC_PUSH(list, item) < 0) {
                free(item.text);
                return -ENOMEM;
        }
        for (char *s = item.text; *s; s++)
                if ((unsigned char) *s < 0x20 || *s == 0x7f)
                        *s = '?';
        for (at = list->n - 1; at > 0 && list->items[at - 1].line > line; at--)
                list->items[at] = list->items[at - 1];
        list->items[at] = item;
        return 0;
}

static bool has_line(const IgnoredLines *list, const IgnoredLine *wanted)
{
        for (size_t i = 0; i < list->n; i++)
                if (list->items[i].line == wanted->line && str_eq(list->items[i].text, wanted->text))
                        return true;
        return false;
}

/* Finds or adds the file's report. Returns NULL if memory is short. */
static Report *ensure_report(const char *file)
{
        for (size_t i = 0; i < reports.n; i++)
                if (str_eq(reports.items[i].file, file))
                        return &reports.items[i];
        return VEC_PUSH(&reports, (Report) { .file = file }) < 0 ? NULL : &reports.items[reports.n - 1];
}

void ignored_report(const char *file, IgnoredLines *list)
{
        AUTO(ignored_deinit) IgnoredLines old = *list;
        Report *report;

        (void) pthread_mutex_lock(&mutex);
        report = ensure_report(file);
        for (size_t i = 0; i < list->n; i++)
                if (!report || !has_line(&report->lines, &list->items[i]))
                        log_warning("%s:%u: %s", file, list->items[i].line, list->items[i].text);
        if (report) {
                old = report->lines;
                report->lines = *list;
        }
        (void) pthread_mutex_unlock(&mutex);
        *list = (IgnoredLines) { 0 };
}

void ignored_each(void (*fn)(void *userdata, const char *file, const IgnoredLines *list), void *userdata)
{
        (void) pthread_mutex_lock(&mutex);
        for (size_t i = 0; i < reports.n; i++)
                if (reports.items[i].lines.n > 0)
                        fn(userdata, reports.items[i].file, &reports.items[i].lines);
        (void) pthread_mutex_unlock(&mutex);
}

void ignored_forget_all(void)
{
        (void) pthread_mutex_lock(&mutex);
        for (size_t i = 0; i < reports.n; i++)
                ignored_deinit(&reports.items[i].lines);
        VEC_DEINIT(&reports);
        (void) pthread_mutex_unlock(&mutex);
}
