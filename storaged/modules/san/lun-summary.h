/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Summarizes a node's inventory of LUNs, because a large SAN has too many paths to send them all. Pure. */
#include <stdbool.h>

#include <json-c/json.h>

/*
 * The inventory with "links", its paths counted by the pair of ports that they connect. Its LUNs have only their "lost"
 * paths, and are left out unless `with_luns`. New reference; NULL: out of memory.
 */
json_object *luns_summarize(json_object *inventory, bool with_luns);
/*
 * Sets "since" on each unusable path. The time comes from `before`, which is the result of the last call; else from
 * `failures`, by the name of the path's map; else it is `now`. Returns a new reference.
 */
json_object *luns_date_lost_paths(json_object *inventory, json_object *before, json_object *failures, int64_t now);
/* The members of a LUN that should be the same on all nodes, and those that a summary has for each node. */
extern const char *const lun_common_keys[], *const lun_cell_keys[];
