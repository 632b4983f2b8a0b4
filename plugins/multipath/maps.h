/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* multipathd's state of its maps, from `show maps json`. The input is not trusted; fuzzed. */
#include <stdbool.h>
#include <stddef.h>

#include <storaged/cleanup.h>

typedef struct MapPath {
        char dev[32];      /* sda */
        char dm_state[16]; /* active, failed, undef: the kernel's state */
        char checker[16];  /* ready, ghost, faulty, shaky, delayed, …: result of multipathd's path checker */
        char device[16];   /* running, offline, blocked: state of the device when multipathd last checked it */
        char adapter[48];  /* for iSCSI, the node's IP address; "[undef]" if multipathd does not know it */
        int priority, group;
        bool is_marginal;
} MapPath;

typedef struct Map {
        char name[128], wwid[256], dm[32];
        char queueing[32]; /* "5 chk", "-", "on" */
        MapPath *paths;
        size_t n_paths;
} Map;

typedef struct MapList {
        Map *maps;
        size_t n;
} MapList;

#define MAP_LIST_INIT (MapList){ 0 }

void map_list_deinit(MapList *l);
/* -EINVAL: not a valid answer of multipathd. *ret is unchanged on failure. */
int map_list_parse(const char *text, size_t len, MapList *ret);
/* The path with that device, and its map; or NULL. */
const MapPath *map_list_find_path(const MapList *l, const char *dev, const Map **ret_map);
/* True if the path can be used for I/O. */
bool map_path_is_usable(const MapPath *p);
