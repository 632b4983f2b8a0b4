/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads LVs directly from the physical volumes, so that the LVs needn't be active, and their guest may run on another
 * node.
 */
#include "common-lvm/store.h"
#include "wire/image/image.h"

/* Where the LVs' segments are on the physical volumes. Valid until the group's state is read again. */
typedef struct Places {
        json_object *report;
        struct Place *items; /* sorted by LV and offset */
        size_t n;
} Places;

/* Reads where the LVs' segments are. With `only_first`, reads only each LV's first segment, which has its header. */
int places_read(Lvm *l, bool only_first, Places *ret, STORAGED_ERR);
void places_deinit(Places *p);
/* The device on which the LV begins, with the offset and size of that segment. NULL if the LV is not linear. */
const char *places_find_start(const Places *p, const char *lv, uint64_t *ret_offset, uint64_t *ret_bytes);
/* The same for the segment that contains `offset`. */
const char *places_find(const Places *p, const char *lv, uint64_t offset, uint64_t *ret_offset, uint64_t *ret_bytes);

/*
 * These functions read a qcow2 image's header, its used space, or the offset at which it ends. They return -ENXIO if
 * the LV is not linear (raid, mirror). If `p` is NULL they read the LV's device, which must be active.
 */
int places_read_header(const Lvm *l, const Places *p, const char *lv, ImageInfo *ret);
int places_read_used(const Lvm *l, const Places *p, const VgLv *lv, uint64_t *ret);
int places_read_end(const Lvm *l, const Places *p, const char *lv, uint64_t *ret);
/* Whether the LV is readable, and does not even begin like a qcow2 image. */
bool places_lacks_magic(const Lvm *l, const Places *p, const char *lv);
/* Counts the bytes that the image `from` has and the image `to` lacks. Both LVs must be active. */
int places_read_lacking(const Lvm *l, const char *from, const char *to, uint64_t *ret);
