/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Summarizes a node's inventory of LUNs, because a large SAN has too many paths to send them all. Pure. */
#include <stdbool.h>

#include <json-c/json.h>

/*
 * Returns a summary of a node's inventory of LUNs. Its member "links" counts the paths between each pair of ports. The
 * LUNs are included only if `with_luns` is set, and list only their "lost" paths. The result is a new reference, or
 * NULL if out of memory.
 */
json_object *luns_summarize(json_object *inventory, bool with_luns);
/*
 * Sets "since", the time of failure, on each unusable path of the LUNs in `inventory`. The time is taken from `before`,
 * the result of the previous call. If it is not there, it is looked up in `failures` by the name of the path's
 * multipath map. If it is not there either, it is `now`. Returns a new reference.
 */
json_object *luns_date_lost_paths(json_object *inventory, json_object *before, json_object *failures, int64_t now);
/* The members of a LUN that should be the same on all nodes, and those that a summary has for each node. */
extern const char *const lun_common_keys[], *const lun_cell_keys[];
