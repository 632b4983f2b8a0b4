/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads LVs directly from the physical volumes. So they needn't be active, and their guest may run on another node. */
#include "common-lvm/store.h"
#include "wire/image/image.h"

/* Where the LVs are. Valid as long as the Lvm's state is the same. */
typedef struct Places {
        json_object *report;
        struct Place *items; /* sorted by LV and offset */
        size_t n;
} Places;

/* `only_first`: of each LV only the segment with its header. */
int places_read(Lvm *l, bool only_first, Places *ret, STORAGED_ERR);
void places_deinit(Places *p);
/* The device on which the LV begins, with the offset and size of that segment. NULL if the LV is not linear. */
const char *places_find_start(const Places *p, const char *lv, uint64_t *ret_offset, uint64_t *ret_bytes);

/* These return -ENXIO if the LV is not linear (raid, mirror). With `p` NULL they read its device, which must be active.
 */
int places_read_header(const Lvm *l, const Places *p, const char *lv, ImageInfo *ret);
int places_read_used(const Lvm *l, const Places *p, const VgLv *lv, uint64_t *ret);
int places_read_end(const Lvm *l, const Places *p, const char *lv, uint64_t *ret);
/* Of two active LVs: image_qcow2_lacking(). */
int places_read_lacking(const Lvm *l, const char *from, const char *to, uint64_t *ret);
