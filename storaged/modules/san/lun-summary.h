/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A node's inventory in short: a large SAN has too many paths to send them all. Pure. */
#include <stdbool.h>

#include <json-c/json.h>

/*
 * The inventory with "links", its paths counted by the pair of ports that they connect. Its LUNs have only their "lost"
 * paths, and are left out unless `with_luns`. New reference; NULL: out of memory.
 */
json_object *luns_summarize(json_object *inventory, bool with_luns);
/*
 * Gives each unusable path its "since": that in `before`, the result of the last call; else the time in `failures`
 * under its map's name; else `now`. Returns a new reference.
 */
json_object *luns_date_lost_paths(json_object *inventory, json_object *before, json_object *failures, int64_t now);
/* The members of a LUN that should be the same on all nodes, and those that a summary has for each node. */
extern const char *const lun_common_keys[], *const lun_cell_keys[];
