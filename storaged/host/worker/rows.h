/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Volumes as JSON rows. A long list is sorted in little more memory than its text takes. */
#include <stddef.h>
#include <stdint.h>

#include <storaged/types.h>

#include "base/str.h"
#include "base/vec.h"

/* Writes one object; `path` is left out if NULL. */
void row_write(StrBuf *b, const char *storage, const struct storaged_volume *volume, const char *path);

typedef struct Row {
        size_t name, json, json_len; /* offsets into the two texts below */
} Row;

typedef struct Rows {
        StrBuf names, json;
        VEC(Row) rows;
} Rows;

void rows_deinit(Rows *r);
/* 0 or -ENOMEM. */
int rows_add(Rows *r, const char *storage, const struct storaged_volume *volume);
/* May send and remove the start of `b`, but leaves at least one byte. 0 or -errno. */
typedef int (*rows_flush_fn)(void *userdata, StrBuf *b);
/* Writes all rows as an array, sorted by name without regard to case. Calls `flush` (or NULL) after each. 0 or -errno.
 */
int rows_write(Rows *r, StrBuf *b, rows_flush_fn flush, void *userdata);
