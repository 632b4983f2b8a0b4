/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads a volume group with one `fullreport`, and keeps the result while the metadata areas show that nothing was
 * committed since (mda.c). Naming the group avoids the global lock. We read the areas before the report: then a commit
 * in between only causes an unnecessary report next time.
 *
 * If only plain logical volumes have changed, we read them from the metadata's text instead (vg-text.c). That is done
 * only for a group whose text gave the same result as LVM's last report.
 *
 * LVM only ever sees the devices that we have chosen for the group (search.c), and each report is compared with its
 * record (pin.c). If a report fails or lacks devices, we search again, as the group may have grown or its devices may
 * have other names, and repeat it with the lock of a shared VG.
 */
#include "common-lvm/vg.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include <storaged/cleanup.h>

#include "base/message.h"
#include "base/try.h"
#include "common-lvm/disk.h"
#include "common-lvm/search.h"
#include "common-lvm/vg-text.h"

void vg_deinit(Vg *v)
{
        json_object_put(v->report);
        free(v->pvs);
        free(v->lvs);
        free(v->description);
        *v = (Vg) { 0 };
}

void vg_forget(Vg *v)
{
        v->is_sure = false;
}

void vg_doubt(Vg *v)
{
        vg_forget(v);
        free(TAKE(v->description));
}

static const char *text(json_object *row, const char *key)
{
        const char *s = json_object_get_string(json_object_object_get(row, key));

        return s ? s : "";
}

static uint64_t number(json_object *row, const char *key)
{
        return strtoull(text(row, key), NULL, 10);
}

/* The rows of a section, or NULL. */
static json_object *section(json_object *report, const char *name)
{
        json_object *list = json_object_object_get(report, "report");
        json_object *one = json_object_is_type(list, json_type_array) ? json_object_array_get_idx(list, 0) : NULL;
        json_object *rows = json_object_object_get(one, name);

        return json_object_is_type(rows, json_type_array) ? rows : NULL;
}

static bool is_set(json_object *row, const char *key)
{
        return text(row, key)[0] != '\0' && strcmp(text(row, key), "0") != 0;
}

static int by_name(const void *a, const void *b)
{
        return strcmp(((const VgLv *) a)->name, ((const VgLv *) b)->name);
}

static int read_lvs(Vg *v, json_object *rows)
{
        size_t n = rows ? json_object_array_length(rows) : 0;

        v->lvs = calloc(n + 1, sizeof(*v->lvs));
        if (!v->lvs)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                json_object *row = json_object_array_get_idx(rows, i);

                v->lvs[v->n_lvs++] = (VgLv) {
                        .name = text(row, "lv_name"),
                        .uuid = text(row, "lv_uuid"),
                        .tags = text(row, "lv_tags"),
                        .layout = text(row, "lv_layout"),
                        .pool = text(row, "pool_lv"),
                        .origin = text(row, "origin"),
                        .bytes = number(row, "lv_size"),
                        .ctime = (int64_t) number(row, "lv_time"),
                        .is_autoactivated = is_set(row, "lv_autoactivation"),
                        .is_skipped = is_set(row, "lv_skip_activation"),
                        .is_moving = is_set(row, "lv_allocation_locked"),
                };
        }
        qsort(v->lvs, v->n_lvs, sizeof(*v->lvs), by_name);
        return 0;
}

static int read_pvs(Vg *v, json_object *rows)
{
        size_t n = rows ? json_object_array_length(rows) : 0;

        v->pvs = calloc(n + 1, sizeof(*v->pvs));
        if (!v->pvs)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++) {
                json_object *row = json_object_array_get_idx(rows, i);

                v->pvs[v->n_pvs++] = (VgPv) { .device = text(row, "pv_name"),
                                              .uuid = text(row, "pv_uuid"),
                                              .begin = number(row, "pe_start"),
                                              .is_missing = text(row, "pv_missing")[0] != '\0' &&
                                                            strcmp(text(row, "pv_missing"), "0") != 0,
                                              .has_mda = number(row, "pv_mda_used_count") > 0 };
                disk_get_lun(v->pvs[i].device, v->pvs[i].lun);
        }
        return 0;
}

static int read_report(Vg *v, json_object *report)
{
        json_object *rows = section(report, "vg");
        json_object *row = rows ? json_object_array_get_idx(rows, 0) : NULL;
        int r;

        if (!row)
                return -ENOENT;
        v->uuid = text(row, "vg_uuid");
        v->lock_type = text(row, "vg_lock_type");
        v->lock_args = text(row, "vg_lock_args");
        v->system_id = text(row, "vg_systemid");
        v->bytes = number(row, "vg_size");
        v->free = number(row, "vg_free");
        v->extent = number(row, "vg_extent_size");
        v->seqno = number(row, "vg_seqno");
        v->mda_size = number(row, "vg_mda_size");
        v->mda_free = number(row, "vg_mda_free");
        v->n_missing = number(row, "vg_missing_pv_count");
        v->is_autoactivated = is_set(row, "vg_autoactivation");
        v->is_exported = text(row, "vg_exported")[0] != '\0' && strcmp(text(row, "vg_exported"), "0") != 0;
        r = read_pvs(v, section(report, "pv"));
        return r < 0 ? r : read_lvs(v, section(report, "lv"));
}

static int limit(const Vg *v, LvmCmd *c)
{
        const char **devices = calloc(v->n_pvs + 1, sizeof(*devices));
        size_t n = 0;
        int r;

        if (!devices)
                return -ENOMEM;
        for (size_t i = 0; i < v->n_pvs; i++)
                if (!v->pvs[i].is_missing && v->pvs[i].device[0] == '/')
                        devices[n++] = v->pvs[i].device;
        if (c->new_device)
                devices[n++] = c->new_device;
        r = n > 0 ? lvm_cmd_limit(c, devices, n) : 0;
        free(devices);
        return r;
}

/* Whether the metadata is unchanged since the last report. */
static bool is_unchanged(const Vg *v)
{
        size_t n_read = 0;

        if (!v->report || !v->is_sure)
                return false;
        for (size_t i = 0; i < v->n_pvs; i++) {
                char lun[WWID_SIZE];
                MdaState now;

                disk_get_lun(v->pvs[i].device, lun); /* a snapshot may have got the name of the device */
                if (!str_eq(lun, v->pvs[i].lun))
                        return false;
                if (v->pvs[i].is_missing || !v->pvs[i].has_mda)
                        continue;
                if (mda_read(v->pvs[i].device, &now) < 0 || !mda_state_equal(&now, &v->pvs[i].mda))
                        return false;
                n_read++;
        }
        return n_read > 0;
}

/* Copies the areas of the known devices in order; false if one could not be read. */
static bool read_areas(const Vg *old, Vg *v, const MdaState *before)
{
        bool is_sure = v->n_pvs > 0 && v->n_missing == 0;
        size_t n_used = 0;

        for (size_t i = 0; i < v->n_pvs; i++) {
                size_t k = 0;

                if (!v->pvs[i].has_mda)
                        continue;
                while (k < old->n_pvs && strcmp(old->pvs[k].device, v->pvs[i].device) != 0)
                        k++;
                if (k == old->n_pvs || before[k].label.n_areas == 0)
                        is_sure = false; /* not read before the report; it will be next time */
                else
                        v->pvs[i].mda = before[k];
                n_used++;
        }
        return is_sure && n_used > 0;
}

/*
 * Reads a shared group without its lock, because committed metadata is always consistent, and the areas show later
 * commits. With the lock, each report would delay other nodes that want to change the group. LVM itself also reads
 * without the lock if it can't get it.
 */
#define UNLOCKED "--lockopt skipvg"

/* The tags come last, because a row may be cut there (cmd.c). */
static int ask(LvmCmd *c, const char *name, const char *options, json_object **ret, struct storaged_error *err)
{
        return lvm_cmd_report(
                c, ACTION_MSG(TO_READ_VG, "read its volume group"), ret, err,
                "fullreport %s %s --reportformat json --units b --nosuffix --configreport vg -o "
                "vg_uuid,vg_seqno,vg_size,vg_free,vg_extent_size,vg_lock_type,vg_lock_args,vg_systemid,"
                "vg_missing_pv_count,vg_exported,vg_autoactivation,vg_mda_size,vg_mda_free --configreport pv -o "
                "pv_name,pv_uuid,pv_missing,pv_mda_used_count,pe_start --configreport lv -o "
                "lv_name,lv_uuid,lv_size,lv_time,lv_layout,pool_lv,origin,lv_autoactivation,lv_skip_activation,"
                "lv_allocation_locked,lv_tags "
                "--configreport pvseg -o pvseg_start -S pvseg_start<0 --configreport seg -o seg_start -S "
                "seg_start<0",
                name, options);
}

int vg_read_copy(Vg *ret, LvmCmd *c, const char *name, struct storaged_error *err)
{
        int r = ask(c, name, UNLOCKED " --readonly", &ret->report, err);

        if (r < 0)
                return r;
        r = read_report(ret, ret->report);
        if (r < 0)
                return error_set(
                        err, r,
                        "%s: " MSG(CANNOT_READ_LVM_REPORT_VG, "cannot read LVM's report on volume group \"%s\": %s"),
                        c->what, name, strerror(-r));
        if (ret->n_missing > 0)
                return error_set(err, -ENODEV,
                                 MSG(COPY_LACKS_LUNS, "the copy of volume group '%s' is incomplete: give the copies of "
                                                      "all its %zu LUNs, separated by commas"),
                                 name, ret->n_pvs);
        return 0;
}

/* The group as a record, without the devices that are missing. */
static int describe(const Vg *v, const char *name, VgRecord *ret)
{
        int r = 0;

        (void) snprintf(ret->name, sizeof(ret->name), "%s", name);
        (void) snprintf(ret->uuid, sizeof(ret->uuid), "%s", v->uuid);
        ret->has_locks = vg_is_shared(v);
        ret->seqno = v->seqno;
        for (const VgPv *pv = v->pvs; r == 0 && pv < v->pvs + v->n_pvs; pv++)
                if (pv->device[0] == '/')
                        r = vg_record_add(ret, pv->uuid, pv->lun, pv->device);
        return r;
}

static int refuse_other(const LvmCmd *c, const VgRecord *found, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        vg_record_list_luns(&c->pin.record, &b);
        strbuf_adds(&b, "; an old copy of it is on ");
        vg_record_list_luns(found, &b);
        return error_set_param(err, -ENOENT, "vgname",
                               "%s: " MSG(NODE_SEES_NO_VG, "this node sees no volume group \"%s\" on %s"), c->what,
                               found->name, b.data ?: MSG(ITS_LUNS, "its LUNs"));
}

bool vg_is_beneath(const Vg *v, const DmDevice *d)
{
        AUTO(strlist_deinit) StrList luns = STRLIST_INIT;

        if (disk_list_luns(makedev(d->major, d->minor), &luns) < 0)
                return false;
        for (size_t i = 0; i < luns.n; i++) {
                bool is_own = false;

                for (const VgPv *pv = v->pvs; pv < v->pvs + v->n_pvs; pv++)
                        is_own |= !pv->lun[0] || str_eq(pv->lun, luns.items[i]);
                if (!is_own)
                        return false;
        }
        return true;
}

typedef struct Witness {
        const Vg *vg;
        char lv[128];
} Witness;

static int find_stray(void *userdata, const char *lv, const DmDevice *d)
{
        Witness *w = userdata;

        if (d->n_open == 0 || vg_is_beneath(w->vg, d))
                return 0;
        (void) snprintf(w->lv, sizeof(w->lv), "%s", lv);
        return 1;
}

/* Without a record, only the volumes that are in use can show that we have found a copy. */
static int check_open_volumes(const Vg *v, LvmCmd *c, const char *name, struct storaged_error *err)
{
        Witness w = { v };
        int r = dm_is_present() ? dm_each(name, v->uuid, find_stray, &w, err) : 0;

        if (r <= 0)
                return r;
        lvm_cmd_deinit(c); /* the next attempt must search again, as the other LUN may be back */
        return error_set_param(
                err, -ENOTUNIQ, "vgname",
                "%s: " MSG(OPEN_LUN_NOT_AMONG_VG_NOW,
                           "volume %s is open on a LUN that is not among those with volume group \"%s\" now, so one of "
                           "them has a copy; bring that LUN back, or stop the volume's guest"),
                c->what, w.lv, name);
}

/* Fills *next from its report, and compares the group with its record. */
static int accept_report(Vg *next, LvmCmd *c, const char *name, struct storaged_error *err)
{
        AUTO(vg_record_deinit) VgRecord found = { 0 };
        int r = read_report(next, next->report);

        if (r == 0)
                r = describe(next, name, &found);
        if (r < 0)
                return error_set(
                        err, r,
                        "%s: " MSG(CANNOT_READ_LVM_REPORT_VG, "cannot read LVM's report on volume group \"%s\": %s"),
                        c->what, name, strerror(-r));
        if (vg_record_exists(&c->pin.record) && !vg_record_admits(&c->pin.record, &found))
                return refuse_other(c, &found, err);
        r = c->pin.storage && !vg_record_exists(&c->pin.record) ? check_open_volumes(next, c, name, err) : 0;
        if (r == 0 && next->n_missing == 0)
                pin_follow(&c->pin, &found);
        return r;
}

static bool is_same_lv(const VgLv *a, const VgLv *b)
{
        const bool has_same_names = str_eq(a->name, b->name) && str_eq(a->uuid, b->uuid) && str_eq(a->tags, b->tags);
        const bool has_same_type =
                str_eq(a->layout, b->layout) && str_eq(a->pool, b->pool) && str_eq(a->origin, b->origin);
        const bool has_same_flags = a->is_autoactivated == b->is_autoactivated && a->is_skipped == b->is_skipped &&
                                    a->is_moving == b->is_moving;

        return has_same_names && has_same_type && has_same_flags && a->bytes == b->bytes && a->ctime == b->ctime;
}

/*
 * Sets v->description if we read the metadata's text as LVM has just reported it. So a version of LVM that writes or
 * counts something in another way is always asked itself. So is a lock manager's group, and one with other volumes.
 */
static void compare_with_text(Vg *v)
{
        AUTO(vg_deinit) Vg own = { 0 };

        if (vg_is_shared(v) || v->n_missing > 0)
                return;
        for (size_t i = 0; i < v->n_lvs; i++)
                if (!str_eq(v->lvs[i].layout, "linear"))
                        return;
        own.report = vg_text_report(v, &own.description);
        if (!own.report || read_report(&own, own.report) < 0 || own.n_lvs != v->n_lvs)
                return;
        if (own.seqno != v->seqno || own.free != v->free || own.mda_free != v->mda_free)
                return;
        for (size_t i = 0; i < v->n_lvs; i++)
                if (!is_same_lv(&own.lvs[i], &v->lvs[i]))
                        return;
        v->description = TAKE(own.description);
}

static int read_new(Vg *next, LvmCmd *c, const char *name, const char *options, struct storaged_error *err)
{
        vg_deinit(next);
        TRY(ask(c, name, options, &next->report, err));
        TRY(accept_report(next, c, name, err));
        compare_with_text(next);
        return 0;
}

/* Reads the group without LVM, if only its logical volumes have changed since `old`. Returns whether it has. */
static bool read_from_text(Vg *next, const Vg *old, LvmCmd *c, const char *name)
{
        if (!old->description || !c->filter || c->lacks_device || c->new_device)
                return false;
        next->report = vg_text_report(old, &next->description);
        if (!next->report || !str_eq(next->description, old->description))
                return false;
        return accept_report(next, c, name, NULL) == 0 && next->seqno >= old->seqno;
}

static int find_and_read(Vg *next, LvmCmd *c, const char *name, struct storaged_error *err)
{
        int r = c->filter ? 0 : pin_load(&c->pin, name, err);

        if (r >= 0 && !c->filter && !search_recall(c))
                r = search_devices(c, name, err);
        if (r < 0)
                return r;
        /* A device that another node has added also counts as missing. */
        if (read_new(next, c, name, UNLOCKED, NULL) == 0 && next->n_missing == 0)
                return 0;
        r = pin_load(&c->pin, name, err);
        if (r >= 0)
                r = search_devices(c, name, err);
        return r < 0 ? r : read_new(next, c, name, "", err);
}

static int report(Vg *v, LvmCmd *c, const char *name, struct storaged_error *err)
{
        static uint64_t n_reports; /* in this process */
        AUTO(freep) MdaState *before = calloc(v->n_pvs + 1, sizeof(*before));
        Vg next = { 0 };
        int r;

        if (!before)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; i < v->n_pvs; i++)
                if (v->pvs[i].has_mda)
                        (void) mda_read(v->pvs[i].device, &before[i]); /* stays zero if it can't be read: uncertain */
        r = read_from_text(&next, v, c, name) ? 0 : find_and_read(&next, c, name, err);
        if (r == 0 && limit(&next, c) < 0)
                r = error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (r < 0) {
                vg_deinit(&next);
                vg_doubt(v);
                return r;
        }
        next.is_sure = read_areas(v, &next, before);
        c->lacks_device = next.n_missing > 0;
        c->uses_dlm = strcmp(next.lock_type, "dlm") == 0;
        c->uses_sanlock = strcmp(next.lock_type, "sanlock") == 0;
        next.number = ++n_reports;
        vg_deinit(v);
        *v = next;
        return 0;
}

/*
 * The first report finds the devices, so only a second one can be checked for changes. Later listings need no report.
 */
int vg_refresh(Vg *v, LvmCmd *c, const char *name, struct storaged_error *err)
{
        /* A command that was stopped may have found a device missing since `v` was read. */
        if (!c->lacks_device && is_unchanged(v))
                return 0;
        return report(v, c, name, err);
}

int vg_reload(Vg *v, LvmCmd *c, const char *name, struct storaged_error *err)
{
        int r = pin_load(&c->pin, name, err);

        if (r < 0)
                return r;
        if (r > 0 || (c->pin.may_save && !c->pin.is_saved))
                vg_doubt(v);
        return vg_refresh(v, c, name, err);
}

const VgLv *vg_find(const Vg *v, const char *lv)
{
        VgLv key = { .name = lv };

        return v->n_lvs ? bsearch(&key, v->lvs, v->n_lvs, sizeof(*v->lvs), by_name) : NULL;
}

const VgLv *vg_find_uuid(const Vg *v, const char *uuid)
{
        for (size_t i = 0; i < v->n_lvs; i++) {
                const char *a = v->lvs[i].uuid, *b = uuid;

                for (; *a; a++)
                        if (*a != '-' && *a != *b++)
                                break;
                if (!*a && !*b)
                        return &v->lvs[i];
        }
        return NULL;
}

bool vg_has_tag(const char *tags, const char *tag)
{
        size_t n = strlen(tag);

        for (const char *p = tags; p && *p; p = strchr(p, ',') ? strchr(p, ',') + 1 : "")
                if (strncmp(p, tag, n) == 0 && (p[n] == ',' || p[n] == '\0'))
                        return true;
        return false;
}
