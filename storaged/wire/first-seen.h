/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Tracks since when a problem exists, for sources that only report the present. The time is that of the first of the
 * consecutive reports with the problem.
 */
#include <json-c/json.h>

/*
 * Adds "since" to those rows of a report that lack it. Rows are the same problem if their members `keys` (NULL ends)
 * are equal. *memory, NULL at first, keeps the last report of each `source`.
 */
void first_seen_update(json_object **memory, const char *source, json_object *rows, const char *const *keys,
                       int64_t now);
