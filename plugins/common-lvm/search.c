/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Chooses a volume group's devices from LVM's list of all physical volumes, including duplicates. We choose them
 * ourselves, because LVM would pick either of two copies of a LUN.
 *
 * If the storage has recorded its group's UUID and LUNs, only that group on those LUNs is accepted. Otherwise only one
 * group may have the name. The candidates may be narrowed down by the LUNs that the caller asks for, or by the filter
 * and the devices file of the host's own LVM.
 */
#include "common-lvm/search.h"

#include <errno.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "common-lvm/disk.h"
#include "wire/json-rows.h"

#define LIST "pvs -a --shared --foreign --nolocking --reportformat json -o pv_name,pv_uuid,vg_name,vg_uuid"

typedef struct ScannedPv {
        const char *device;
        char lun[WWID_SIZE];
        VgFound pv;
        bool is_candidate, is_preferred;
} ScannedPv;

typedef struct PvScan {
        json_object *report; /* owned; contains the strings */
        ScannedPv *items;
        size_t n;
} PvScan;

#define PV_SCAN_EACH(one, s) for (ScannedPv *one = (s)->items; one < (s)->items + (s)->n; one++)

static void pv_scan_deinit(PvScan *s)
{
        free(s->items);
        json_object_put(s->report);
}

static int pv_scan_read(const LvmCmd *c, bool is_hosts, PvScan *s, struct storaged_error *err)
{
        LvmCmd all = { .what = c->what, .is_hosts = is_hosts, .is_unlocked = true, .takes_partial = true };
        json_object *rows;

        TRY(lvm_cmd_report(&all, ACTION_MSG(TO_LIST_PHYSICAL_VOLUMES, "list physical volumes"), &s->report, err,
                           LIST "%s",
                           is_hosts ? " --config 'devices { hints=\"none\" preferred_names=[\"^/dev/mapper/\"] } "
                                      "global { use_lvmlockd=0 }'"
                                    : ""));
        rows = json_get(json_get_row(json_get(s->report, "report"), 0), "pv");
        s->items = calloc(json_count_rows(rows) + 1, sizeof(*s->items));
        if (!s->items)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; i < json_count_rows(rows); i++) {
                json_object *row = json_get_row(rows, i);
                ScannedPv *one = &s->items[s->n];

                one->device = json_get_string(row, "pv_name") ?: "";
                one->pv = (VgFound) { json_get_string(row, "vg_name") ?: "", json_get_string(row, "vg_uuid") ?: "",
                                      json_get_string(row, "pv_uuid") ?: "", one->lun };
                if (one->device[0] != '/' || !one->pv.pv_uuid[0])
                        continue;
                disk_get_lun(one->device, one->lun);
                s->n++;
        }
        /*
         * Copy the volume group's UUID to each duplicate physical volume, because LVM reports it only for the copy that
         * it would use.
         */
        PV_SCAN_EACH (duplicate, s)
                PV_SCAN_EACH (used, s)
                        if (!duplicate->pv.vg_uuid[0] && str_eq(used->pv.pv_uuid, duplicate->pv.pv_uuid))
                                duplicate->pv.vg_uuid = used->pv.vg_uuid;
        return 0;
}

int search_list_hosts_pvs(json_object *uuids, struct storaged_error *err)
{
        AUTO(pv_scan_deinit) PvScan scan = { 0 };

        TRY(pv_scan_read(&(LvmCmd) { .what = "the host's LVM" }, true, &scan, err));
        PV_SCAN_EACH (one, &scan)
                if (json_push_unique(uuids, one->pv.pv_uuid) < 0)
                        return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        return 0;
}

static const char *place_of(const ScannedPv *one)
{
        return one->lun[0] ? one->lun : one->device;
}

/* Whether two candidates can't both belong to the group. Two paths of a LUN without a multipath map are no conflict. */
static bool are_in_conflict(const ScannedPv *a, const ScannedPv *b)
{
        return a->is_candidate && b->is_candidate &&
               (!str_eq(a->pv.vg_uuid, b->pv.vg_uuid) ||
                (str_eq(a->pv.pv_uuid, b->pv.pv_uuid) && !str_eq(place_of(a), place_of(b))));
}

/*
 * Drops each candidate that conflicts with a preferred one. Returns a candidate that still has a conflict, and its
 * opponent in *ret_other; or NULL.
 */
static const ScannedPv *resolve_conflicts(PvScan *s, const ScannedPv **ret_other)
{
        PV_SCAN_EACH (a, s)
                PV_SCAN_EACH (b, s)
                        if (a->is_preferred && !b->is_preferred && are_in_conflict(a, b))
                                b->is_candidate = false;
        PV_SCAN_EACH (a, s)
                PV_SCAN_EACH (b, s)
                        if (are_in_conflict(a, b)) {
                                *ret_other = b;
                                return a;
                        }
        return NULL;
}

static void prefer_wanted(PvScan *s, const char *wanted)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;

        /* Ignoring a failure is safe: no device is then preferred, so an ambiguous group name is refused. */
        (void) strlist_split(&words, wanted ?: "", ",");
        PV_SCAN_EACH (one, s)
                for (size_t i = 0; i < words.n; i++)
                        one->is_preferred |= disk_is_called(one->device, one->lun, words.items[i]);
}

static void prefer_hosts(const LvmCmd *c, PvScan *s)
{
        AUTO(pv_scan_deinit) PvScan hosts = { 0 };

        /* Ignoring a failure is safe: no device is then preferred, so an ambiguous group name is refused. */
        (void) pv_scan_read(c, true, &hosts, NULL);
        PV_SCAN_EACH (one, s)
                PV_SCAN_EACH (listed, &hosts)
                        one->is_preferred |= str_eq(place_of(one), place_of(listed));
}

/*
 * Drops the candidate devices that are mere copies of the volume group, judging by the LUNs that another storage has
 * recorded for it. Returns one of the dropped devices, or NULL.
 */
static const ScannedPv *drop_known_copies(const LvmCmd *c, PvScan *s, const char *vg)
{
        const ScannedPv *dropped = NULL;

        PV_SCAN_EACH (one, s) {
                AUTO(vg_record_deinit) VgRecord sibling = { 0 };

                if (one->is_candidate)
                        pin_read_sibling(&c->pin, vg, one->pv.vg_uuid, &sibling);
                if (vg_record_exists(&sibling) && vg_record_match(&sibling, &one->pv) == VG_MATCH_COPY) {
                        one->is_candidate = false;
                        dropped = one;
                }
        }
        return dropped;
}

static bool has_candidate(const PvScan *s)
{
        PV_SCAN_EACH (one, s)
                if (one->is_candidate)
                        return true;
        return false;
}

/*
 * Refuses a candidate device that is a copy of the volume group, judging by the LUNs that a removed storage had
 * recorded. That information may be outdated, so it is never used to choose a device.
 */
static int check_former(const LvmCmd *c, const PvScan *s, const char *vg, struct storaged_error *err)
{
        PV_SCAN_EACH (one, s) {
                AUTO(vg_record_deinit) VgRecord former = { 0 }, sibling = { 0 };

                if (!one->is_candidate)
                        continue;
                pin_read_former(&c->pin, one->pv.vg_uuid, &former);
                pin_read_sibling(&c->pin, vg, one->pv.vg_uuid, &sibling);
                if (vg_record_exists(&former) && !vg_record_exists(&sibling) &&
                    vg_record_match(&former, &one->pv) == VG_MATCH_COPY)
                        return error_set_param(
                                err, -ENOTUNIQ, "vgname",
                                "%s: " MSG(HAS_COPY_VG, "%s has a copy of volume group \"%s\", which was on %s before. "
                                                        "Only if the copy replaces it for good, run `pvesm vg accept "
                                                        "%s`; add a new storage with --disable 1 for that"),
                                c->what, place_of(one), vg, vg_record_find(&former, one->pv.pv_uuid)->lun, vg);
        }
        return 0;
}

static int choose_by_name(const LvmCmd *c, PvScan *s, const char *vg, struct storaged_error *err)
{
        const ScannedPv *one, *conflicting = NULL;

        PV_SCAN_EACH (each, s)
                each->is_candidate = str_eq(each->pv.vg, vg);
        one = drop_known_copies(c, s, vg);
        if (one && !has_candidate(s))
                return error_set_param(
                        err, -ENOENT, "vgname",
                        "%s: " MSG(NODE_SEES_ONLY_COPY_VG,
                                   "this node sees only a copy of volume group \"%s\", on %s; another storage uses the "
                                   "original. Only if the copy replaces it for good, run `pvesm vg accept %s`"),
                        c->what, vg, place_of(one), vg);
        prefer_wanted(s, c->pin.wanted);
        one = resolve_conflicts(s, &conflicting);
        if (one && !c->pin.wanted) {
                prefer_hosts(c, s);
                one = resolve_conflicts(s, &conflicting);
        }
        if (!one)
                return c->pin.wanted ? 0 : check_former(c, s, vg, err);
        return error_set_param(err, -ENOTUNIQ, "vgname",
                               "%s: " MSG(UNMAP_WRONG_ONE_CHOOSE_VG_ACCEPT,
                                          "%s and %s have %s \"%s\"; unmap the wrong one, or choose "
                                          "with `pvesm vg accept %s --wwid WWID`"),
                               c->what, place_of(one), place_of(conflicting),
                               str_eq(one->pv.vg_uuid, conflicting->pv.vg_uuid)
                                       ? MSG(COPIES_VG, "copies of volume group")
                                       : MSG(DIFFERENT_VGS_CALLED, "different volume groups called"),
                               vg, vg);
}

/*
 * Chooses the devices that match the record. If a physical volume exists twice and has no recorded LUN, neither device
 * is used.
 */
static void choose_by_record(const VgRecord *record, PvScan *s)
{
        const ScannedPv *one, *conflicting = NULL;

        PV_SCAN_EACH (each, s) {
                enum vg_match match = vg_record_match(record, &each->pv);

                each->is_candidate = match == VG_MATCH_OWN || match == VG_MATCH_ADDED;
                if (each->is_candidate)
                        each->pv.vg_uuid = record->uuid;
        }
        while ((one = resolve_conflicts(s, &conflicting)))
                PV_SCAN_EACH (each, s)
                        each->is_candidate &= !str_eq(each->pv.pv_uuid, one->pv.pv_uuid);
}

static int refuse_missing(const LvmCmd *c, const PvScan *s, const char *vg, struct storaged_error *err)
{
        const VgRecord *record = &c->pin.record;
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        if (!vg_record_exists(record))
                return error_set_param(err, -ENOENT, "vgname",
                                       MSG(NODE_SEES_NO_VG_MAPPED,
                                           "%s: this node sees no volume group \"%s\"; is its LUN mapped to this node? "
                                           "`pvesm scan lvm` lists the groups, `pvesm vg add` creates one"),
                                       c->what, vg);
        vg_record_list_luns(record, &b);
        PV_SCAN_EACH (one, s) {
                enum vg_match match = vg_record_match(record, &one->pv);

                if (match == VG_MATCH_NONE)
                        continue;
                if (match == VG_MATCH_NAME_CONFLICT)
                        strbuf_addf(&b, "; %s has another group of that name (UUID %s, not %s)", place_of(one),
                                    one->pv.vg_uuid, record->uuid);
                else
                        strbuf_addf(&b, "; %s has %s", place_of(one),
                                    match == VG_MATCH_COPY ? "a copy of it" : "one of several copies");
                strbuf_addf(&b, ". Only if that replaces the group for good, run `pvesm vg accept %s`", vg);
                break;
        }
        return error_set_param(err, -ENOENT, "vgname",
                               "%s: " MSG(NODE_SEES_NO_VG, "this node sees no volume group \"%s\" on %s"), c->what, vg,
                               b.data ?: MSG(ITS_LUNS, "its LUNs"));
}

/* Whether `one` is the device to use for its physical volume. A multipath map is preferred to its paths. */
static bool is_first_choice(const PvScan *s, const ScannedPv *one)
{
        const ScannedPv *best = NULL;

        PV_SCAN_EACH (other, s) {
                const bool is_same_pv = other->is_candidate && str_eq(other->pv.pv_uuid, one->pv.pv_uuid);

                if (is_same_pv && (!best || str_skip(other->device, "/dev/mapper/")))
                        best = other;
        }
        return best == one;
}

int search_devices(LvmCmd *c, const char *vg, struct storaged_error *err)
{
        AUTO(pv_scan_deinit) PvScan s = { 0 };
        AUTO(strlist_deinit) StrList devices = STRLIST_INIT;
        int r;

        TRY(pv_scan_read(c, false, &s, err));
        if (vg_record_exists(&c->pin.record))
                choose_by_record(&c->pin.record, &s);
        else
                TRY(choose_by_name(c, &s, vg, err));
        PV_SCAN_EACH (one, &s)
                if (is_first_choice(&s, one))
                        strlist_append(&devices, one->device);
        if (devices.n == 0)
                return refuse_missing(c, &s, vg, err);
        r = lvm_cmd_limit(c, (const char *const *) devices.items, devices.n);
        return r < 0 ? error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory")) : 0;
}

bool search_recall(LvmCmd *c)
{
        AUTO(strlist_deinit) StrList devices = STRLIST_INIT;
        const VgRecord *record = &c->pin.record;

        for (const VgRecordPv *pv = record->pvs; pv < record->pvs + record->n_pvs; pv++) {
                char lun[WWID_SIZE];

                disk_get_lun(pv->device, lun);
                if (!pv->device[0] || vg_record_match(record, &(VgFound) { "", "", pv->uuid, lun }) != VG_MATCH_OWN)
                        return false;
                strlist_append(&devices, pv->device);
        }
        return devices.n > 0 && lvm_cmd_limit(c, (const char *const *) devices.items, devices.n) == 0;
}
