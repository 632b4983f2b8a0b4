/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads from the text of LVM's metadata which volumes a group has, and which extents they have. Does no I/O. */
#include <stdbool.h>
#include <stdint.h>

#include <json-c/json.h>

/* A part of a device that lies in one piece on a physical volume. All numbers are sectors. */
typedef struct ExtentRange {
        uint64_t start, length; /* within the device */
        const char *pv_uuid;
        uint64_t offset; /* from the beginning of the physical volume */
} ExtentRange;

enum extent_verdict {
        EXTENTS_OWN,       /* the metadata gives the range to the volume, at the same place */
        EXTENTS_UNKNOWN,   /* the volume is not linear */
        EXTENTS_MOVING,    /* pvmove is moving a part of the range */
        EXTENTS_BEYOND,    /* the range continues beyond the volume's end */
        EXTENTS_ELSEWHERE, /* the volume's data is in another place */
        EXTENTS_NO_VOLUME, /* the metadata has no such volume */
};

typedef struct ExtentMap ExtentMap;

/* Parses the text of a group's metadata. Returns NULL if it is damaged. */
ExtentMap *extent_map_parse(const char *text);
void extent_map_freep(ExtentMap **map);
/* The metadata's sequence number, which each change increases. */
uint64_t extent_map_get_seqno(const ExtentMap *map);
/* The UUIDs may lack their dashes, and `lv_uuid` may have a suffix, as in the UUID of a device. */
enum extent_verdict extent_map_judge(const ExtentMap *map, const char *lv_uuid, const ExtentRange *range);
/* Finds where the volume has the sector `start`, up to the end of that segment. ret->pv_uuid belongs to the map. */
bool extent_map_find_sector(const ExtentMap *map, const char *lv_uuid, uint64_t start, ExtentRange *ret);
/* Whether any volume has a part of the range, or may have it. The range's `start` is ignored. */
bool extent_map_is_used(const ExtentMap *map, const ExtentRange *range);
/* Whether pvmove has written this version of the metadata. Releases of LVM before 2.03.12 don't say so. */
bool extent_map_is_from_pvmove(const ExtentMap *map);
/* Finds where a volume lies. Returns false unless it is linear and in one piece. ret->pv_uuid belongs to the map. */
bool extent_map_locate(const ExtentMap *map, const char *lv_uuid, ExtentRange *ret);
/*
 * Returns the group's volumes as the rows of LVM's report (vg.c), and the group's free bytes. Returns NULL unless all
 * volumes are plain linear ones, with nothing that we don't know.
 */
json_object *extent_map_report_volumes(const ExtentMap *map, uint64_t *ret_free_bytes);
/*
 * Returns, as a text, all that the metadata says about the group and its physical volumes. That is the same after any
 * change of logical volumes, on any node. The caller frees it. Returns NULL if memory is short.
 */
char *extent_map_describe_group(const ExtentMap *map);
