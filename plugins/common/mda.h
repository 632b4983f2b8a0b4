/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads the metadata areas of a physical volume without LVM. Layout: lib/format_text/layout.h in lvm2.
 * The input is not trusted; fuzzed.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MDA_SECTOR 512u
#define MDA_LABEL_BYTES 4096u /* the label is in one of the first four sectors (with 4K sectors, in the first) */
#define MDA_AREAS_MAX 2
#define MDA_HEADER_BYTES MDA_SECTOR
#define MDA_IGNORED 1u /* a flag of a location: pvchange --metadataignore */

/* The positions of the metadata areas. */
typedef struct MdaLabel {
        char pv_uuid[33]; /* without dashes */
        size_t n_areas;
        uint64_t offset[MDA_AREAS_MAX]; /* in bytes from the start of the device */
} MdaLabel;

/* The position of the committed metadata in its area, and its checksum. Each commit uses another position. */
typedef struct MdaLocation {
        uint64_t area_start, area_size;
        uint64_t offset, size;
        uint32_t checksum, flags;
} MdaLocation;

/*
 * `bytes`: the first `n` bytes of the device. 0; -EBADMSG: no label of a physical volume, or its list of areas is
 * damaged; in that case *ret has the UUID.
 */
int mda_parse_label(const unsigned char *bytes, size_t n, MdaLabel *ret);
/* 0; -EBADMSG: no header of a metadata area. If the area is empty, *ret is all zeroes. */
int mda_parse_header(const unsigned char *bytes, size_t n, MdaLocation *ret);

/* The state of a device's metadata areas, read without caches. */
typedef struct MdaState {
        MdaLabel label;
        MdaLocation locations[MDA_AREAS_MAX];
} MdaState;

int mda_read(const char *device, MdaState *ret);
bool mda_state_equal(const MdaState *a, const MdaState *b);
/* Reads the text of the metadata that `state` points to. The caller frees *ret. */
int mda_read_text(const char *device, const MdaState *state, char **ret);
/* Whether the text has the checksum that its area's header records. */
bool mda_text_is_intact(const char *text, const MdaLocation *at);

/* What the text of the metadata says about itself. A number that the text lacks is 0. */
typedef struct MdaSummary {
        uint64_t seqno;
        uint64_t time; /* when it was committed, in seconds since 1970 */
        size_t n_pvs;
} MdaSummary;

MdaSummary mda_summarize(const char *text);

/* The group's free extents by the text of its metadata; too few if it has volumes that are built on others. */
uint64_t mda_count_free(const char *text);
/* The same for the text that is committed on the device now. */
int mda_read_free(const char *device, uint64_t *ret);
