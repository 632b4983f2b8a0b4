/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Allocates small amounts of memory, and aborts the process if that fails. Aborting is safe, because storaged and its
 * workers recover from a crash at any moment. That recovery is tested, whereas thousands of separate error paths could
 * not be.
 *
 * Don't use these functions for a size that a client or a file chooses.
 *
 * clusterfs and storaged-guard must survive a shortage of memory, so they don't use these functions at all.
 * tests/system/project/test_allocation.py checks that.
 */
#include <stdbool.h>
#include <stdlib.h>

#include "base/str.h"
#include "base/vec.h"

/* Reports the shortage of memory on standard error, and aborts. */
void alloc_abort(void) __attribute__((noreturn, cold));

/* Aborts unless an allocation has succeeded. */
static inline void alloc_check(bool has_succeeded)
{
        if (!has_succeeded)
                alloc_abort();
}

/* Like calloc(). The result is not NULL even if `n` is 0. */
void *xcalloc(size_t n, size_t size) __attribute__((malloc, returns_nonnull));
/* Like strdup(), but a NULL text gives NULL. */
char *xstrdup(const char *text);
char *xstrndup(const char *text, size_t len) __attribute__((returns_nonnull));
/* Formats a new string, which the caller frees. */
char *xasprintf(const char *fmt, ...) __attribute__((format(printf, 1, 2), returns_nonnull));
/* Replaces an owned string with a copy of `text`, which may be NULL. */
void str_assign(char **member, const char *text);
/* Appends a copy of `text` to the list. */
void strlist_append(StrList *list, const char *text);

/* Appends an item to a VEC. */
#define VEC_APPEND(v, item) alloc_check(VEC_PUSH(v, item) >= 0)
