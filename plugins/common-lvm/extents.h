/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Compares what a device maps with the extents that LVM's metadata gives to its volume. Does no I/O. */
#include <stdbool.h>
#include <stdint.h>

/* A part of a device that lies in one piece on a physical volume. All numbers are sectors. */
typedef struct ExtentRange {
        uint64_t start, length; /* within the device */
        const char *pv_uuid;
        uint64_t offset; /* from the beginning of the physical volume */
} ExtentRange;

enum extent_verdict {
        EXTENTS_OWN,       /* the metadata gives the range to the volume, at the same place */
        EXTENTS_UNKNOWN,   /* pvmove is moving the volume, or it is not linear */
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
