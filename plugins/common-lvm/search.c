/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * LVM lists all physical volumes, also duplicates, and we choose: it would pick any one of two copies. With a record
 * only its group on its LUNs counts. Without one the name must be unambiguous, or become so by the LUNs that the caller
 * wants, or by the filter and the devices file of the host's own LVM.
 */
#include "common-lvm/search.h"

#include <errno.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common-lvm/disk.h"
#include "wire/json-rows.h"

#define LIST "pvs -a --shared --foreign --nolocking --reportformat json -o pv_name,pv_uuid,vg_name,vg_uuid"

typedef struct Seen {
        const char *device;
        char lun[WWID_SIZE];
        VgFound pv;
        bool is_candidate, is_preferred;
} Seen;

typedef struct Survey {
        json_object *report; /* owned; contains the strings */
        Seen *items;
        size_t n;
} Survey;

#define SURVEY_EACH(one, s) for (Seen *one = (s)->items; one < (s)->items + (s)->n; one++)

static void survey_deinit(Survey *s)
{
        free(s->items);
        json_object_put(s->report);
}

static int survey_read(const LvmCmd *c, bool is_hosts, Survey *s, struct storaged_error *err)
{
        LvmCmd all = { .what = c->what, .is_hosts = is_hosts, .is_unlocked = true, .takes_partial = true };
        json_object *rows;

        TRY(lvm_cmd_report(&all, "list physical volumes", &s->report, err, LIST "%s",
                           is_hosts ? " --config 'devices { hints=\"none\" preferred_names=[\"^/dev/mapper/\"] } "
                                      "global { use_lvmlockd=0 }'"
                                    : ""));
        rows = json_get(json_get_row(json_get(s->report, "report"), 0), "pv");
        s->items = calloc(json_count_rows(rows) + 1, sizeof(*s->items));
        if (!s->items)
                return error_set(err, -ENOMEM, "out of memory");
        for (size_t i = 0; i < json_count_rows(rows); i++) {
                json_object *row = json_get_row(rows, i);
                Seen *one = &s->items[s->n];

                one->device = json_get_string(row, "pv_name") ?: "";
                one->pv = (VgFound) { json_get_string(row, "vg_name") ?: "", json_get_string(row, "vg_uuid") ?: "",
                                      json_get_string(row, "pv_uuid") ?: "", one->lun };
                if (one->device[0] != '/' || !one->pv.pv_uuid[0])
                        continue;
                disk_get_lun(one->device, one->lun);
                s->n++;
        }
        SURVEY_EACH (duplicate, s) /* LVM names the group's UUID only for the copy that it would use */
                SURVEY_EACH (used, s)
                        if (!duplicate->pv.vg_uuid[0] && str_eq(used->pv.pv_uuid, duplicate->pv.pv_uuid))
                                duplicate->pv.vg_uuid = used->pv.vg_uuid;
        return 0;
}

static const char *place_of(const Seen *one)
{
        return one->lun[0] ? one->lun : one->device;
}

/* Whether the two can't both belong to the group. Paths of one LUN can, if it has no multipath map. */
static bool are_conflicts(const Seen *a, const Seen *b)
{
        return a->is_candidate && b->is_candidate &&
               (!str_eq(a->pv.vg_uuid, b->pv.vg_uuid) ||
                (str_eq(a->pv.pv_uuid, b->pv.pv_uuid) && !str_eq(place_of(a), place_of(b))));
}

/* Drops the rivals of preferred candidates. Returns one that still has a rival, or NULL. */
static const Seen *settle(Survey *s, const Seen **ret_rival)
{
        SURVEY_EACH (a, s)
                SURVEY_EACH (b, s)
                        if (a->is_preferred && !b->is_preferred && are_conflicts(a, b))
                                b->is_candidate = false;
        SURVEY_EACH (a, s)
                SURVEY_EACH (b, s)
                        if (are_conflicts(a, b)) {
                                *ret_rival = b;
                                return a;
                        }
        return NULL;
}

static void prefer_wanted(Survey *s, const char *wanted)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;

        (void) strlist_split(&words, wanted ?: "", ","); /* without them an ambiguous name is refused */
        SURVEY_EACH (one, s)
                for (size_t i = 0; i < words.n; i++)
                        one->is_preferred |= disk_is_called(one->device, one->lun, words.items[i]);
}

static void prefer_hosts(const LvmCmd *c, Survey *s)
{
        AUTO(survey_deinit) Survey hosts = { 0 };

        (void) survey_read(c, true, &hosts, NULL); /* likewise */
        SURVEY_EACH (one, s)
                SURVEY_EACH (listed, &hosts)
                        one->is_preferred |= str_eq(place_of(one), place_of(listed));
}

/* Another storage on the same group has recorded its LUNs already. Returns a copy that was dropped, or NULL. */
static const Seen *drop_known_copies(const LvmCmd *c, Survey *s, const char *vg)
{
        const Seen *dropped = NULL;

        SURVEY_EACH (one, s) {
                AUTO(vg_record_deinit) VgRecord sibling = { 0 };

                if (one->is_candidate)
                        pin_read_sibling(&c->pin, vg, one->pv.vg_uuid, &sibling);
                if (vg_record_exists(&sibling) && vg_record_judge(&sibling, &one->pv) == VG_MATCH_COPY) {
                        one->is_candidate = false;
                        dropped = one;
                }
        }
        return dropped;
}

static bool has_candidate(const Survey *s)
{
        SURVEY_EACH (one, s)
                if (one->is_candidate)
                        return true;
        return false;
}

/* The record of a removed storage may be outdated, so it never chooses; it only objects. */
static int check_former(const LvmCmd *c, const Survey *s, const char *vg, struct storaged_error *err)
{
        SURVEY_EACH (one, s) {
                AUTO(vg_record_deinit) VgRecord former = { 0 }, sibling = { 0 };

                if (!one->is_candidate)
                        continue;
                pin_read_former(&c->pin, one->pv.vg_uuid, &former);
                pin_read_sibling(&c->pin, vg, one->pv.vg_uuid, &sibling);
                if (vg_record_exists(&former) && !vg_record_exists(&sibling) &&
                    vg_record_judge(&former, &one->pv) == VG_MATCH_COPY)
                        return error_set_param(
                                err, -ENOTUNIQ, "vgname",
                                "%s: %s has a copy of volume group \"%s\", which was on %s before. Only if the copy "
                                "replaces it for good, run `pvesm vg accept %s`; add a new storage with --disable 1 "
                                "for that",
                                c->what, place_of(one), vg, vg_record_find(&former, one->pv.pv_uuid)->lun, vg);
        }
        return 0;
}

static int choose_by_name(const LvmCmd *c, Survey *s, const char *vg, struct storaged_error *err)
{
        const Seen *one, *rival = NULL;

        SURVEY_EACH (each, s)
                each->is_candidate = str_eq(each->pv.vg, vg);
        one = drop_known_copies(c, s, vg);
        if (one && !has_candidate(s))
                return error_set_param(
                        err, -ENOENT, "vgname",
                        "%s: this node sees only a copy of volume group \"%s\", on %s; another storage "
                        "uses the original. Only if the copy replaces it for good, run `pvesm vg accept %s`",
                        c->what, vg, place_of(one), vg);
        prefer_wanted(s, c->pin.wanted);
        one = settle(s, &rival);
        if (one && !c->pin.wanted) {
                prefer_hosts(c, s);
                one = settle(s, &rival);
        }
        if (!one)
                return c->pin.wanted ? 0 : check_former(c, s, vg, err);
        return error_set_param(err, -ENOTUNIQ, "vgname",
                               "%s: %s and %s have %s \"%s\"; unmap the wrong one, or choose with `pvesm vg accept %s "
                               "--wwid WWID`",
                               c->what, place_of(one), place_of(rival),
                               str_eq(one->pv.vg_uuid, rival->pv.vg_uuid) ? "copies of volume group"
                                                                          : "different volume groups called",
                               vg, vg);
}

/* Of a physical volume that exists twice and has no recorded LUN, neither is used. */
static void choose_by_record(const VgRecord *record, Survey *s)
{
        const Seen *one, *rival = NULL;

        SURVEY_EACH (each, s) {
                enum vg_match kin = vg_record_judge(record, &each->pv);

                each->is_candidate = kin == VG_MATCH_OWN || kin == VG_MATCH_ADDED;
                if (each->is_candidate)
                        each->pv.vg_uuid = record->uuid;
        }
        while ((one = settle(s, &rival)))
                SURVEY_EACH (each, s)
                        each->is_candidate &= !str_eq(each->pv.pv_uuid, one->pv.pv_uuid);
}

static int refuse_missing(const LvmCmd *c, const Survey *s, const char *vg, struct storaged_error *err)
{
        const VgRecord *record = &c->pin.record;
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        if (!vg_record_exists(record))
                return error_set_param(err, -ENOENT, "vgname",
                                       "%s: this node sees no volume group \"%s\"; is its LUN mapped to "
                                       "this node? `pvesm scan lvm` lists the groups, `pvesm vg add` creates one",
                                       c->what, vg);
        vg_record_list_luns(record, &b);
        SURVEY_EACH (one, s) {
                enum vg_match kin = vg_record_judge(record, &one->pv);

                if (kin == VG_MATCH_NONE)
                        continue;
                if (kin == VG_MATCH_NAME_CONFLICT)
                        strbuf_addf(&b, "; %s has another group of that name (UUID %s, not %s)", place_of(one),
                                    one->pv.vg_uuid, record->uuid);
                else
                        strbuf_addf(&b, "; %s has %s", place_of(one),
                                    kin == VG_MATCH_COPY ? "a copy of it" : "one of several copies");
                strbuf_addf(&b, ". Only if that replaces the group for good, run `pvesm vg accept %s`", vg);
                break;
        }
        return error_set_param(err, -ENOENT, "vgname", "%s: this node sees no volume group \"%s\" on %s", c->what, vg,
                               b.data ?: "its LUNs");
}

/* One device for each physical volume: a map rather than one of its paths. */
static bool is_first_choice(const Survey *s, const Seen *one)
{
        const Seen *best = NULL;

        SURVEY_EACH (other, s)
                if (other->is_candidate && str_eq(other->pv.pv_uuid, one->pv.pv_uuid) &&
                    (!best || str_skip(other->device, "/dev/mapper/")))
                        best = other;
        return best == one;
}

int search_devices(LvmCmd *c, const char *vg, struct storaged_error *err)
{
        AUTO(survey_deinit) Survey s = { 0 };
        AUTO(strlist_deinit) StrList devices = STRLIST_INIT;
        int r;

        TRY(survey_read(c, false, &s, err));
        if (vg_record_exists(&c->pin.record))
                choose_by_record(&c->pin.record, &s);
        else
                TRY(choose_by_name(c, &s, vg, err));
        SURVEY_EACH (one, &s)
                if (is_first_choice(&s, one))
                        strlist_append(&devices, one->device);
        if (devices.n == 0)
                return refuse_missing(c, &s, vg, err);
        r = lvm_cmd_limit(c, (const char *const *) devices.items, devices.n);
        return r < 0 ? error_set(err, r, "out of memory") : 0;
}

bool search_recall(LvmCmd *c)
{
        AUTO(strlist_deinit) StrList devices = STRLIST_INIT;
        const VgRecord *record = &c->pin.record;

        for (const VgRecordPv *pv = record->pvs; pv < record->pvs + record->n_pvs; pv++) {
                char lun[WWID_SIZE];

                disk_get_lun(pv->device, lun);
                if (!pv->device[0] || vg_record_judge(record, &(VgFound) { "", "", pv->uuid, lun }) != VG_MATCH_OWN ||
                    strlist_adds(&devices, pv->device) < 0)
                        return false;
        }
        return devices.n > 0 && lvm_cmd_limit(c, (const char *const *) devices.items, devices.n) == 0;
}
