/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the LUNs that a storage uses. These are the LUNs that storaged has recorded for the storage's volume group, and
 * the LUN that the storage's property `base` names.
 *
 * If the group has no record, every volume group with the right name is assumed to be the storage's. The exception is a
 * group that another node's record shows to be a copy, or an unrelated group of the same name.
 */
#include "modules/san/lun/lun-storages.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/storage/group.h"
#include "modules/san/lun/lun.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/* The physical volume with that index, on the whole LUN or on a partition; NULL after the last. */
static json_object *get_pv(json_object *lun, size_t i)
{
        json_object *partitions = json_get(lun, "partitions");

        if (partitions)
                return json_get_row(partitions, i);
        return i == 0 ? lun : NULL;
}

static const char *text(json_object *o, const char *key)
{
        return json_get_string(o, key) ?: "";
}

/* Returns the LUN's WWID as it is spelled in the volume group's record. */
static const char *find_recorded(json_object *lun, const VgRecord *record)
{
        for (const VgRecordPv *pv = record->pvs; pv < record->pvs + record->n_pvs; pv++)
                if (pv->lun[0] && (wwid_is_same(pv->lun, text(lun, "wwid")) || luns_is_also_called(lun, pv->lun)))
                        return pv->lun;
        return NULL;
}

enum vg_match lun_judge(json_object *lun, const VgRecord *record)
{
        const char *recorded = find_recorded(lun, record);
        enum vg_match match = VG_MATCH_NONE;
        bool has_label = false;
        json_object *pv;

        for (size_t i = 0; (pv = get_pv(lun, i)); i++) {
                VgFound found = { text(pv, "vg"), text(pv, "vg_uuid"), text(pv, "pv_uuid"),
                                  recorded ?: text(lun, "wwid") };
                enum vg_match one = vg_record_match(record, &found);

                if (one == VG_MATCH_OWN || one == VG_MATCH_ADDED)
                        return VG_MATCH_OWN;
                has_label |= found.pv_uuid[0] != '\0';
                match = match == VG_MATCH_NONE ? one : match;
        }
        /*
         * A LUN that the volume group's record lists belongs to the group even if it shows no LVM label. The LUN may be
         * unreadable now, or its physical volume may be inside something else, such as LUKS.
         */
        return recorded && !has_label && !str_eq(text(lun, "content"), "none") ? VG_MATCH_OWN : match;
}

static bool has_group(json_object *lun, const char *vg)
{
        json_object *pv;

        for (size_t i = 0; (pv = get_pv(lun, i)); i++)
                if (str_eq(json_get_string(pv, "vg"), vg))
                        return true;
        return false;
}

json_object *lun_list_pvs(json_object *lun, const char *vg)
{
        json_object *uuids = json_array(), *pv;

        for (size_t i = 0; (pv = get_pv(lun, i)); i++)
                if (str_eq(json_get_string(pv, "vg"), vg) && json_get(pv, "pv_uuid"))
                        json_array_append(uuids, json_object_get(json_get(pv, "pv_uuid")));
        return uuids;
}

static bool is_base(const char *base, const char *wwid)
{
        return base && wwid && wwid_is_same(wwid_in_volid(base), wwid);
}

static int push(json_object *lun, const char *key, const char *storage)
{
        json_object *list = json_ensure(lun, key, json_array);

        return list ? json_push_unique(list, storage) : -ENOMEM;
}

static int mark(json_object *lun, const StorageConfig *s, const VgRecord *record)
{
        enum vg_match match = vg_record_exists(record) ? lun_judge(lun, record) : VG_MATCH_NONE;
        json_object *row;

        if (match == VG_MATCH_OWN || is_base(storage_config_get(s, "base"), json_get_string(lun, "wwid")))
                return push(lun, "storages", s->id);
        if (!vg_record_exists(record) && storage_get_volume_group(s) && has_group(lun, storage_get_volume_group(s))) {
                TRY(push(lun, "storages", s->id));
                return push(lun, "by_name", s->id);
        }
        if (match == VG_MATCH_NONE)
                return 0;
        row = json_push_object(json_ensure(lun, "lookalike_of", json_array));
        JSON_SET(row, J_STRING("storage", s->id), J_STRING("vg", record->name),
                 J_STRING("kind", match == VG_MATCH_COPY ? "copy" : "namesake"));
        return 0;
}

const char *lun_get_target_of(const StorageConfig *s)
{
        const char *target = storage_config_get(s, "target");

        return target ? target : storage_config_get(s, "subsysnqn");
}

bool lun_is_on_target_of(json_object *lun, const StorageConfig *s)
{
        const char *target = lun_get_target_of(s);
        json_object *path;

        for (size_t i = 0; target && (path = json_get_row(json_get(lun, "paths"), i)); i++)
                if (strcasecmp(text(path, "target"), target) == 0)
                        return true;
        return false;
}

/*
 * Marks all LUNs of the storage's target as used by the storage. Such a storage creates a LUN for each disk, so it owns
 * even the LUNs that look empty.
 */
static int mark_disks(json_object *luns, const StorageConfig *s)
{
        json_object *lun;

        for (size_t i = 0; (lun = json_get_row(luns, i)); i++)
                if (lun_is_on_target_of(lun, s))
                        TRY(push(lun, "storages", s->id));
        return 0;
}

int luns_mark_storages(const Core *c, json_object *luns)
{
        json_object *lun;
        int r = 0;

        for (size_t i = 0; (lun = json_get_row(luns, i)); i++) {
                json_object_object_del(lun, "by_name");
                json_object_object_del(lun, "lookalike_of");
                JSON_SET(lun, J_VALUE("storages", json_array()));
        }
        for (size_t k = 0; r >= 0 && json_count_rows(luns) > 0 && k < c->config->n_storages; k++) {
                const StorageConfig *s = c->config->storages[k];
                AUTO(vg_record_deinit) VgRecord record = { 0 };

                if (storage_has_sessions(s) && type_has_op(s->type, SCHEMA_OP_ALLOC))
                        r = mark_disks(luns, s);
                if (!storage_get_volume_group(s) && !storage_config_get(s, "base"))
                        continue;
                group_read_record(c, s, &record);
                for (size_t i = 0; r >= 0 && (lun = json_get_row(luns, i)); i++)
                        TRY(mark(lun, s, &record));
        }
        return r;
}

void luns_list_outdated(const Core *c, json_object *luns, StrList *ret_disks)
{
        if (!json_find_row(luns, "content", "none"))
                return;
        for (size_t i = 0; i < c->config->n_storages; i++) {
                AUTO(vg_record_deinit) VgRecord record = { 0 };

                if (!storage_get_volume_group(c->config->storages[i]))
                        continue;
                group_read_record(c, c->config->storages[i], &record);
                JSON_EACH (lun, luns)
                        if (str_eq(text(lun, "content"), "none") && find_recorded(lun, &record))
                                strlist_append(ret_disks, text(json_get_row(json_get(lun, "paths"), 0), "dev"));
        }
}

/* --- merging the storages that all nodes report for a LUN */

static bool has_text(json_object *list, const char *wanted)
{
        for (size_t i = 0; i < json_count_rows(list); i++)
                if (str_eq(json_object_get_string(json_get_row(list, i)), wanted))
                        return true;
        return false;
}

static void merge_lookalikes(json_object *views, json_object *storages, json_object *ret)
{
        json_object *one;

        json_object_object_foreach (views, node, view) {
                (void) node;
                for (size_t i = 0; (one = json_get_row(json_get(view, "lookalike_of"), i)); i++)
                        if (!has_text(storages, text(one, "storage")) &&
                            !json_find_row(ret, "storage", text(one, "storage")))
                                json_array_append(ret, json_object_get(one));
        }
}

/*
 * Collects in `ret` the storages that the nodes report on a LUN. Without `is_by_name`, these are the storages whose
 * volume group is recorded to be on the LUN. With `is_by_name`, they are the storages that match only by the group's
 * name. Storages in `lookalikes` are left out, because a record shows that the group on the LUN is not theirs.
 */
static int merge_names(json_object *views, bool is_by_name, json_object *lookalikes, json_object *ret)
{
        json_object_object_foreach (views, node, view) {
                json_object *storages = json_get(view, "storages");

                (void) node;
                for (size_t i = 0; i < json_count_rows(storages); i++) {
                        const char *id = json_object_get_string(json_get_row(storages, i));

                        if (id && has_text(json_get(view, "by_name"), id) == is_by_name &&
                            !json_find_row(lookalikes, "storage", id))
                                TRY(json_push_unique(ret, id));
                }
        }
        return 0;
}

int lun_merge_storages(json_object *row)
{
        AUTO_JSON *storages = json_array();
        AUTO_JSON *lookalikes = json_array();
        json_object *views = json_get(row, "nodes");

        TRY(merge_names(views, false, NULL, storages));
        merge_lookalikes(views, storages, lookalikes);
        TRY(merge_names(views, true, lookalikes, storages));
        json_object_object_del(row, "lookalike_of");
        if (json_count_rows(lookalikes) > 0)
                JSON_SET(row, J_VALUE("lookalike_of", TAKE(lookalikes)));
        JSON_SET(row, J_VALUE("storages", TAKE(storages)));
        return 0;
}
