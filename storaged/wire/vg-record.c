/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A record is stored as {"version": 1, "vg", "uuid", "locks", "seqno", "chosen"?, "pvs": [{"uuid", "lun"?,
 * "device"?}]}.
 */
#include "wire/vg-record.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/message.h"
#include "base/try.h"
#include "wire/json-rows.h"

#define VERSION 1

void vg_record_deinit(VgRecord *r)
{
        free(r->pvs);
        *r = (VgRecord) { 0 };
}

int vg_record_add(VgRecord *r, const char *uuid, const char *lun, const char *device)
{
        VgRecordPv *pv = reallocarray(r->pvs, r->n_pvs + 1, sizeof(*pv));

        if (!pv)
                return -ENOMEM;
        r->pvs = pv;
        pv += r->n_pvs++;
        (void) snprintf(pv->uuid, sizeof(pv->uuid), "%s", uuid);
        (void) snprintf(pv->lun, sizeof(pv->lun), "%s", lun);
        (void) snprintf(pv->device, sizeof(pv->device), "%s", strlen(device) < sizeof(pv->device) ? device : "");
        return 0;
}

const VgRecordPv *vg_record_find(const VgRecord *r, const char *pv_uuid)
{
        for (size_t i = 0; i < r->n_pvs; i++)
                if (str_eq(r->pvs[i].uuid, pv_uuid))
                        return &r->pvs[i];
        return NULL;
}

static bool fits(const char *text, size_t size)
{
        return text && *text && strlen(text) < size;
}

static int parse_pv(json_object *pv, VgRecord *r)
{
        const char *uuid = json_get_string(pv, "uuid"), *lun = json_get_string(pv, "lun");

        if (!fits(uuid, VG_RECORD_UUID_SIZE) || vg_record_find(r, uuid))
                return -EBADMSG;
        if (json_get(pv, "lun") && !fits(lun, WWID_SIZE))
                return -EBADMSG;
        return vg_record_add(r, uuid, lun ?: "", json_get_string(pv, "device") ?: "");
}

int vg_record_parse(const char *text, size_t len, VgRecord *ret)
{
        AUTO(vg_record_deinit) VgRecord record = { 0 };
        AUTO_JSON *o = NULL;
        int r = json_parse(text, len, &o);
        const char *name = json_get_string(o, "vg"), *uuid = json_get_string(o, "uuid");
        json_object *pvs = json_get(o, "pvs");

        if (r == -ENOMEM)
                return r;
        if (json_get_int(o, "version", 0) != VERSION)
                return -EBADMSG;
        if (!fits(name, sizeof(record.name)) || !fits(uuid, sizeof(record.uuid)) || json_count_rows(pvs) == 0)
                return -EBADMSG;
        (void) snprintf(record.name, sizeof(record.name), "%s", name);
        (void) snprintf(record.uuid, sizeof(record.uuid), "%s", uuid);
        record.has_locks = json_get_bool(o, "locks", false);
        record.seqno = json_get_uint(o, "seqno", 0);
        record.chosen_usec = json_get_uint(o, "chosen", 0);
        for (size_t i = 0; r >= 0 && i < json_count_rows(pvs); i++)
                TRY(parse_pv(json_get_row(pvs, i), &record));
        if (r < 0)
                return r;
        *ret = record;
        record = (VgRecord) { 0 };
        return 0;
}

char *vg_record_format(const VgRecord *r, bool with_devices)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        jsonw_object_begin(&b);
        jsonw_add_uint(&b, "version", VERSION);
        jsonw_add_string(&b, "vg", r->name);
        jsonw_add_string(&b, "uuid", r->uuid);
        jsonw_add_uint(&b, "locks", r->has_locks);
        jsonw_add_uint(&b, "seqno", r->seqno);
        jsonw_add_uint(&b, "chosen", r->chosen_usec);
        jsonw_key(&b, "pvs");
        jsonw_array_begin(&b);
        for (const VgRecordPv *pv = r->pvs; pv < r->pvs + r->n_pvs; pv++) {
                jsonw_object_begin(&b);
                jsonw_add_string(&b, "uuid", pv->uuid);
                jsonw_add_string(&b, "lun", pv->lun[0] ? pv->lun : NULL);
                jsonw_add_string(&b, "device", with_devices && pv->device[0] ? pv->device : NULL);
                jsonw_object_end(&b);
        }
        jsonw_array_end(&b);
        jsonw_object_end(&b);
        strbuf_addc(&b, '\n');
        return strbuf_take(&b);
}

bool vg_record_equal(const VgRecord *a, const VgRecord *b)
{
        bool is_same_group = str_eq(a->name, b->name) && str_eq(a->uuid, b->uuid);

        if (!is_same_group || a->has_locks != b->has_locks || a->n_pvs != b->n_pvs)
                return false;
        for (size_t i = 0; i < a->n_pvs; i++) {
                const VgRecordPv *other = vg_record_find(b, a->pvs[i].uuid);

                if (!other || !str_eq(other->lun, a->pvs[i].lun))
                        return false;
        }
        return true;
}

/* Compares a physical volume with the record. A physical volume without a metadata area doesn't name its group. */
enum vg_match vg_record_match(const VgRecord *r, const VgFound *pv)
{
        const VgRecordPv *known = vg_record_find(r, pv->pv_uuid);

        if (pv->vg_uuid[0] && !str_eq(pv->vg_uuid, r->uuid))
                return str_eq(pv->vg, r->name) ? VG_MATCH_NAME_CONFLICT : VG_MATCH_NONE;
        if (!known)
                return pv->vg_uuid[0] ? VG_MATCH_ADDED : VG_MATCH_NONE;
        return !known->lun[0] || str_eq(known->lun, pv->lun) || wwid_is_same(known->lun, pv->lun) ? VG_MATCH_OWN
                                                                                                  : VG_MATCH_COPY;
}

/*
 * If the volume group `now` has none of the recorded physical volumes, it is accepted only if its metadata is newer
 * than the record, which shows that the group has moved. Otherwise `now` is an old snapshot of a LUN that the group has
 * left.
 */
bool vg_record_admits(const VgRecord *r, const VgRecord *now)
{
        bool has_own = false;

        if (!str_eq(r->uuid, now->uuid))
                return false;
        for (const VgRecordPv *pv = now->pvs; pv < now->pvs + now->n_pvs; pv++) {
                enum vg_match match = vg_record_match(r, &(VgFound) { now->name, now->uuid, pv->uuid, pv->lun });

                if (match == VG_MATCH_COPY)
                        return false;
                has_own |= match == VG_MATCH_OWN;
        }
        return has_own || now->seqno > r->seqno;
}

bool vg_record_supersedes(const VgRecord *r, const VgRecord *other)
{
        return vg_record_exists(other) && r->chosen_usec > other->chosen_usec && !vg_record_admits(r, other);
}

static const char *describe_pv(const VgRecordPv *pv)
{
        if (pv->lun[0])
                return pv->lun;
        return pv->device[0] ? pv->device : MSG(DISK_WITHOUT_WWID, "a disk without a WWID");
}

void vg_record_list_luns(const VgRecord *r, StrBuf *b)
{
        for (const VgRecordPv *pv = r->pvs; pv < r->pvs + r->n_pvs; pv++)
                strbuf_addf(b, "%s%s", pv > r->pvs ? ", " : "", describe_pv(pv));
}

int vg_record_refuse_stray(const char *vg, const char *node, struct storaged_error *err)
{
        return error_set(err, -EUCLEAN,
                         MSG(NOTHING_ALLOCATED_VG_WHILE_DISK,
                             "nothing is allocated in volume group %s while a disk on node '%s' uses space that is not "
                             "its own, as after pvmove or vgcfgrestore; run `pvesm doctor` there"),
                         vg, node);
}
