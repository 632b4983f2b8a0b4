/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Tracks the lines of configuration files that have no effect. The parser of a file that administrators edit collects
 * such lines and passes them to ignored_report(), which logs them and keeps them for `pvesm doctor`.
 */
#include "base/vec.h"

#define IGNORED_MAX 1001u /* the most ignored lines that are kept for one file */

typedef struct IgnoredLine {
        unsigned line; /* the line number, or 0 for the whole file */
        char *text; /* why the line is ignored; auditors can read this text, so it must not quote a possible secret */
} IgnoredLine;

typedef VEC(IgnoredLine) IgnoredLines;

void ignored_deinit(IgnoredLines *list);
/* Adds an entry, sorted by line. Does nothing if the list is NULL or full. Returns 0 or -ENOMEM. */
int ignored_add(IgnoredLines *list, unsigned line, const char *fmt, ...) __attribute__((format(printf, 3, 4)));

/* The functions below may be called in any thread. */

/* Replaces the file's recorded lines with `list`, logs the new ones, and empties `list`. `file` is a string literal. */
void ignored_report(const char *file, IgnoredLines *list);
/* Calls `fn` for each file that has ignored lines. `fn` must not call the functions of this header. */
void ignored_each(void (*fn)(void *userdata, const char *file, const IgnoredLines *list), void *userdata);
void ignored_forget_all(void);
