/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The plan and the journal are JSON arrays of rows. */
#include <errno.h>

#include <storaged/error.h>

#include "wire/json-rows.h"

/* `row` is a variable of the caller. */
#define EACH_ROW(row, rows) for (size_t row##_i = 0; ((row) = json_get_row(rows, row##_i)); row##_i++)

static inline int no_memory(struct storaged_error *err)
{
        (void) error_set(err, -ENOMEM, "out of memory");
        return -ENOMEM;
}

/* "" if it is missing. */
const char *row_text(json_object *row, const char *key);
bool row_is(json_object *row, const char *key, const char *value);
/* That member, made an empty array if it is missing. */
json_object *row_list(json_object *row, const char *key);
/* Replaces bytes that are not UTF-8, as at the end of a truncated message: they would make the journal unreadable. */
int row_printf(json_object *row, const char *key, const char *fmt, ...) __attribute__((format(printf, 3, 4)));

/* Adds to the plan's "blockers" or "warnings". `code` must be in the table in findings.c, which has the remedy. */
void finding_add(json_object *plan, const char *code, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
/* -EBUSY with the first blocker, if there is one. */
int findings_check(json_object *plan, struct storaged_error *err);
