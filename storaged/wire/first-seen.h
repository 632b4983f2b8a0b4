/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Tracks since when a problem has existed, for checks that report only the current state. A problem dates from the
 * first report in the unbroken series of reports that have it.
 */
#include <json-c/json.h>

/*
 * Adds "since", the time at which the problem was first reported, to each row of a report that lacks it. Two rows
 * describe the same problem if they agree in the members named by the NULL-terminated list `keys`. *memory must be NULL
 * at first, and keeps the last report of each `source`.
 */
void first_seen_update(json_object **memory, const char *source, json_object *rows, const char *const *keys,
                       int64_t now);
