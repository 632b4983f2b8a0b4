/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Arrays of objects, as most answers are. All of these take NULL and values of another type, as other nodes may send.
 */
#include "wire/json.h"

/* Declares `row` (borrowed) and its index `row_i`. `rows` is evaluated for each row. */
#define JSON_EACH(row, rows)                                                                               \
        for (size_t row##_i = 0, row##_more = 1; row##_more && row##_i < json_count_rows(rows); row##_i++) \
                for (json_object *row = (row##_more = 0, json_get_row(rows, row##_i)); !row##_more; row##_more = 1)

size_t json_count_rows(json_object *rows);
/* Borrowed; NULL after the last one. */
json_object *json_get_row(json_object *rows, size_t i);
/* The first row whose member `key` is that text; borrowed, or NULL. */
json_object *json_find_row(json_object *rows, const char *key, const char *value);
/* Appends an empty object and returns it, borrowed. NULL: out of memory, which json_add() reports in turn. */
json_object *json_push_object(json_object *rows);
/* Appends a string unless the array has it. 0 or -ENOMEM. */
int json_push_unique(json_object *strings, const char *text);
/* Copies those of the members `keys` (NULL ends) that exist. 0 or -ENOMEM. */
int json_copy_members(json_object *to, json_object *from, const char *const *keys);
/* Adds to the number in that member, or to 0. */
int json_increase(json_object *o, const char *key, uint64_t by);
/* That member, borrowed; made by `make` if it is missing. NULL: out of memory. */
json_object *json_ensure(json_object *o, const char *key, json_object *(*make)(void) );
/* json_object_put() as a callback that frees. */
void json_release(void *o);
