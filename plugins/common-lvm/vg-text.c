/* SPDX-License-Identifier: GPL-2.0-or-later */
/* docs/dev/lvm.md says when the metadata's text may stand in for a report by LVM. */
#include "common-lvm/vg-text.h"

#include <sys/param.h>

#include "base/str.h"
#include "common-lvm/disk.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/* The first copy of the metadata, with which all others must agree. */
typedef struct Copy {
        const char *device;
        MdaState state;
        MdaLocation location;
        uint64_t mda_free; /* the least of all areas */
} Copy;

static bool has_uuid(const MdaLabel *label, const char *dashed)
{
        const char *bare = label->pv_uuid;

        for (; *dashed; dashed++)
                if (*dashed != '-' && *dashed != *bare++)
                        return false;
        return *bare == '\0';
}

/* LVM keeps half of an area for the next version of the text. */
static uint64_t get_mda_free(const MdaLocation *at)
{
        const uint64_t half = (at->area_size - MIN(at->area_size, MDA_HEADER_BYTES)) / 2;
        const uint64_t taken = MIN(half, at->size + MDA_SECTOR);

        return (half - taken) / MDA_SECTOR * MDA_SECTOR;
}

/* Returns whether the device is still this physical volume, and all its copies of the metadata agree with *first. */
static bool compare_copies(const VgPv *pv, Copy *first)
{
        char lun[WWID_SIZE];
        bool has_copy = false;
        MdaState state;

        disk_get_lun(pv->device, lun);
        if (pv->is_missing || !str_eq(lun, pv->lun))
                return false;
        if (mda_read(pv->device, &state) < 0 || !has_uuid(&state.label, pv->uuid))
                return false;
        for (const MdaLocation *at = state.locations; at < state.locations + state.label.n_areas; at++) {
                if (at->flags & MDA_IGNORED)
                        continue;
                if (!first->device)
                        *first = (Copy) { pv->device, state, *at, UINT64_MAX };
                if (at->size != first->location.size || at->checksum != first->location.checksum)
                        return false;
                first->mda_free = MIN(first->mda_free, get_mda_free(at));
                has_copy = true;
        }
        return has_copy == pv->has_mda;
}

ExtentMap *vg_text_read(const Vg *v, uint64_t *ret_mda_free)
{
        AUTO(freep) char *text = NULL;
        Copy first = { 0 };

        for (size_t i = 0; i < v->n_pvs; i++)
                if (!compare_copies(&v->pvs[i], &first))
                        return NULL;
        if (!first.device || mda_read_text(first.device, &first.state, &text) < 0)
                return NULL;
        if (!mda_text_is_intact(text, &first.location))
                return NULL;
        *ret_mda_free = first.mda_free;
        return extent_map_parse(text);
}

json_object *vg_text_report(const Vg *v, char **ret_group)
{
        json_object *old = json_get_row(json_get(v->report, "report"), 0);
        uint64_t free_bytes = 0, mda_free = 0;
        AUTO(extent_map_freep) ExtentMap *map = vg_text_read(v, &mda_free);
        AUTO_JSON *lvs = map ? extent_map_report_volumes(map, &free_bytes) : NULL, *vgs = NULL, *sections = NULL;
        AUTO(freep) char *group = lvs ? extent_map_describe_group(map) : NULL;

        if (!group || json_object_deep_copy(json_get(old, "vg"), &vgs, NULL) < 0)
                return NULL;
        JSON_SET(json_get_row(vgs, 0), J_UINT("vg_seqno", extent_map_get_seqno(map)), J_UINT("vg_free", free_bytes),
                 J_UINT("vg_mda_free", mda_free));
        sections = json_array();
        json_array_append(sections, JSON_OBJECT(J_VALUE("vg", TAKE(vgs)), J_VALUE("lv", TAKE(lvs)),
                                                J_VALUE("pv", json_object_get(json_get(old, "pv")))));
        *ret_group = TAKE(group);
        return JSON_OBJECT(J_VALUE("report", TAKE(sections)));
}
