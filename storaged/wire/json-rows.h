/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Helpers for arrays of objects. They accept NULL and values of other types, which other nodes may send. */
#include "wire/json.h"

/* Loops over an array, and declares `row` (borrowed) and its index `row_i`. `rows` is evaluated for each row. */
#define JSON_EACH(row, rows)                                                                               \
        for (size_t row##_i = 0, row##_more = 1; row##_more && row##_i < json_count_rows(rows); row##_i++) \
                for (json_object *row = (row##_more = 0, json_get_row(rows, row##_i)); !row##_more; row##_more = 1)

size_t json_count_rows(json_object *rows);
/* Returns row i, borrowed, or NULL if there is no such row. */
json_object *json_get_row(json_object *rows, size_t i);
/* Returns the first row whose member `key` is `value`. The result is borrowed, or NULL. */
json_object *json_find_row(json_object *rows, const char *key, const char *value);
/*
 * Appends an empty object to the array, and returns it as a borrowed reference. Returns NULL if out of memory; passing
 * that NULL to json_add() reports the error.
 */
json_object *json_push_object(json_object *rows);
/* Appends a string unless the array has it. 0 or -ENOMEM. */
int json_push_unique(json_object *strings, const char *text);
/* Copies the existing members that are in the NULL-terminated list `keys`. Returns 0 or -ENOMEM. */
int json_copy_members(json_object *to, json_object *from, const char *const *keys);
/* Adds `by` to the member `key`. A missing member counts as 0. */
int json_increase(json_object *o, const char *key, uint64_t by);
/* Returns the member `key`, borrowed, and creates it with `make` if it is missing. Returns NULL if memory is short. */
json_object *json_ensure(json_object *o, const char *key, json_object *(*make)(void) );
/* Calls json_object_put(). Use it where a callback that frees a `void *` is needed. */
void json_release(void *o);
