/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The lines of configuration files that have no effect. Whoever reads a file that administrators edit collects them,
 * and hands them to ignored_report(). That logs them, and keeps them for `pvesm doctor`.
 */
#include "base/vec.h"

#define IGNORED_MAX 1001u /* for each file */

typedef struct IgnoredLine {
        unsigned line; /* 0: the whole file */
        char *text;    /* why; auditors can read it, so it must not quote what may be a secret */
} IgnoredLine;

typedef VEC(IgnoredLine) IgnoredLines;

void ignored_deinit(IgnoredLines *list);
/* Keeps the list sorted by line. Does nothing if it is NULL or full. 0 or -ENOMEM. */
int ignored_add(IgnoredLines *list, unsigned line, const char *fmt, ...) __attribute__((format(printf, 3, 4)));

/* These may be called in any thread. */

/* Replaces what is known of the file, logs what is new, and empties `list`. `file` is a string literal. */
void ignored_report(const char *file, IgnoredLines *list);
/* For each file that has such lines. `fn` must not call these functions. */
void ignored_each(void (*fn)(void *userdata, const char *file, const IgnoredLines *list), void *userdata);
void ignored_forget_all(void);
