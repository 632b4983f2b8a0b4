/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/lun-copy/rules.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>
#include <time.h>

#include "base/alloc.h"
#include "base/try.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

#define TIME_SIZE 32

/* --- which LUNs are a copy */

static bool says_copy(json_object *lookalike)
{
        return str_eq(json_get_string(lookalike, "kind"), "copy");
}

bool lun_is_copy(json_object *lun)
{
        if (json_count_rows(json_get(lun, "storages")) > 0)
                return false;
        JSON_EACH (lookalike, json_get(lun, "lookalike_of"))
                if (says_copy(lookalike))
                        return true;
        return false;
}

static int check_is_copy(json_object *lun, struct storaged_error *err)
{
        const char *wwid = json_get_string(lun, "wwid");
        const char *user = json_object_get_string(json_get_row(json_get(lun, "storages"), 0));

        if (user)
                return error_set_param(err, -EINVAL, "luns",
                                       MSG(COPY_IS_ORIGINAL, "LUN %s is no copy, but the original of storage '%s': see "
                                                             "`pvesm lun-copy list`"),
                                       wwid, user);
        if (!lun_is_copy(lun))
                return error_set_param(err, -EINVAL, "luns",
                                       MSG(COPY_IS_NONE, "LUN %s has no copy of a storage's volume group: see `pvesm "
                                                         "lun-copy list`"),
                                       wwid);
        return 0;
}

/* Adds the storages of which the LUN is a copy. They all have the same volume group. */
static void add_storages(LunCopy *copy, json_object *lun)
{
        JSON_EACH (lookalike, json_get(lun, "lookalike_of")) {
                const char *vg = json_get_string(lookalike, "vg"), *storage = json_get_string(lookalike, "storage");

                if (!says_copy(lookalike))
                        continue;
                if (!copy->vg)
                        copy->vg = xstrdup(vg);
                if (str_eq(copy->vg, vg) && !strlist_has(&copy->storages, storage))
                        strlist_append(&copy->storages, storage);
        }
}

static int check_fit(json_object *first, json_object *second, struct storaged_error *err)
{
        const char *a = json_get_string(first, "wwid"), *b = json_get_string(second, "wwid");

        if (!str_eq(json_get_string(first, "vg"), json_get_string(second, "vg")))
                return error_set_param(
                        err, -EINVAL, "luns",
                        MSG(COPY_OF_DIFFERENT_GROUPS,
                            "LUNs %s and %s are copies of different volume groups: restore them separately"),
                        a, b);
        if (str_eq(json_get_string(first, "pv_uuid"), json_get_string(second, "pv_uuid")))
                return error_set_param(
                        err, -EINVAL, "luns",
                        MSG(COPY_OF_SAME_LUN, "LUNs %s and %s are copies of the same LUN: give only one of them"), a,
                        b);
        return 0;
}

int lun_copy_from_luns(json_object *luns, LunCopy *ret, struct storaged_error *err)
{
        if (json_count_rows(luns) == 0)
                return error_set_param(err, -EINVAL, "luns",
                                       PUBLIC_MSG(PARAMETER_MISSING, "property is missing and it is not optional"));
        JSON_EACH (lun, luns) {
                const char *wwid = json_get_string(lun, "wwid"), *device = json_get_string(lun, "device");

                TRY(check_is_copy(lun, err));
                add_storages(ret, lun);
                if (json_get(lun, "partitions"))
                        return error_set_param(err, -EOPNOTSUPP, "luns",
                                               MSG(COPY_HAS_PARTITIONS,
                                                   "LUN %s has its physical volume on a partition, "
                                                   "which `pvesm lun-copy` can't read"),
                                               wwid);
                if (!device)
                        return error_set_param(err, -ENODEV, "luns",
                                               MSG(COPY_HAS_NO_DEVICE, "LUN %s has no multipath map on this node: run "
                                                                       "`pvesm lun allow %s`"),
                                               wwid, wwid);
                for (size_t i = 0; i < ret->wwids.n; i++)
                        TRY(check_fit(json_get_row(luns, i), lun, err));
                strlist_append(&ret->wwids, wwid);
                strlist_append(&ret->devices, device);
        }
        return 0;
}

/* LVM writes a commit to one LUN after the other, so a copy of one instant can differ by one commit. */
int lun_copy_take_identity(LunCopy *copy, json_object *identity, struct storaged_error *err)
{
        uint64_t oldest = UINT64_MAX, newest = 0;

        JSON_EACH (device, json_get(identity, "devices")) {
                oldest = MIN(oldest, json_get_uint(device, "seqno", 0));
                newest = MAX(newest, json_get_uint(device, "seqno", 0));
                copy->time = MAX(copy->time, json_get_uint(device, "time", 0));
        }
        if (newest > oldest && newest - oldest > 1)
                return error_set_param(err, -EINVAL, "luns",
                                       MSG(COPY_OF_DIFFERENT_TIMES,
                                           "these LUNs were copied at different times, %" PRIu64
                                           " changes of volume group '%s' apart: give the LUNs of one snapshot"),
                                       newest - oldest, copy->vg);
        str_assign(&copy->stamp, json_get_string(identity, "stamp"));
        return 0;
}

/* --- names */

json_object *lun_copy_index_volumes(json_object *listing)
{
        json_object *index = json_empty_object();

        JSON_EACH (row, json_get(listing, "volumes"))
                JSON_SET(index, J_VALUE(json_get_string(row, "volume"), json_object_get(row)));
        return index;
}

static const char *format_creation(json_object *row, char buf[static TIME_SIZE])
{
        const time_t time = (time_t) json_get_int(row, "ctime", 0);
        struct tm tm;

        if (time <= 0 || !localtime_r(&time, &tm) || strftime(buf, TIME_SIZE, "%Y-%m-%d %H:%M:%S", &tm) == 0)
                return MSG(AT_AN_UNKNOWN_TIME, "an unknown time");
        return buf;
}

static bool have_common_layer(json_object *a, json_object *b)
{
        JSON_EACH (id_a, json_get(a, "layer-ids"))
                JSON_EACH (id_b, json_get(b, "layer-ids"))
                        if (json_object_equal(id_a, id_b))
                                return true;
        return false;
}

bool lun_copy_is_same_disk(json_object *copied, json_object *now)
{
        /* A disk that can't be read, on either side, has no layers to compare. */
        if (!json_get(copied, "layer-ids") || !json_get(now, "layer-ids"))
                return now != NULL;
        return have_common_layer(copied, now);
}

char *lun_copy_doubt_identity(json_object *copied, json_object *now, bool was_given_up)
{
        char then_text[TIME_SIZE], now_text[TIME_SIZE];

        if (json_get(now, "layer-ids") ? lun_copy_is_same_disk(copied, now) : !was_given_up)
                return NULL;
        return xasprintf(
                MSG(COPY_MAYBE_OTHER_DISK, "check that '%s' in the copy is this guest's disk, and not an earlier one "
                                           "with that name: it was created at %s, and the present one at %s"),
                json_get_string(copied, "volume"), format_creation(copied, then_text), format_creation(now, now_text));
}

uint32_t lun_copy_get_vmid(const char *volume)
{
        const char *number = str_skip(volume, str_skip(volume, "base-") ? "base-" : "vm-");
        const size_t n_digits = number ? strspn(number, "0123456789") : 0;

        return n_digits > 0 && n_digits <= 9 && number[n_digits] == '-' ? (uint32_t) strtoul(number, NULL, 10) : 0;
}

char *lun_copy_make_qemu_name(json_object *layers, size_t first, size_t n)
{
        AUTO_JSON *graph = NULL;

        for (size_t i = first + n; i > first; i--) {
                const char *path = json_get_string(json_get_row(layers, i - 1), "path");
                json_object *file = JSON_OBJECT(J_STRING("driver", "host_device"), J_STRING("filename", path));
                json_object *layer = JSON_OBJECT(J_STRING("driver", "qcow2"), J_VALUE("file", file));

                /* The lowest layer gets null, which tells QEMU to open no backing file. */
                alloc_check(json_object_object_add(layer, "backing", graph) == 0);
                graph = layer;
        }
        return xasprintf("json:%s", json_text(graph));
}

/* --- a guest's disks */

static bool is_on_original(const LunCopy *copy, const DiskRef *disk)
{
        VEC_EACH (storage, &copy->storages)
                if (volid_is_on(disk->volid, *storage))
                        return true;
        return false;
}

bool lun_copy_may_have(const LunCopy *copy, const DiskRef *disk)
{
        const bool is_disk = disk->role == DISK_REF_DISK || disk->role == DISK_REF_EFI || disk->role == DISK_REF_TPM;

        return is_disk && !disk->section && !disk->is_cdrom && is_on_original(copy, disk);
}

static int refuse_replace(const Guest *g, const char *reason, struct storaged_error *err)
{
        return error_set_param(err, -EBUSY, "replace",
                               MSG(COPY_CANNOT_REPLACE,
                                   "the disks of guest %s can't be replaced, because %s; or restore "
                                   "them without --replace"),
                               g->id, reason);
}

static bool is_needed_by_ha(const Inventory *guests, const DiskRef *disk)
{
        VEC_EACH (volume, &guests->ha_volumes)
                if (disk_ref_has_id(disk, volume->volid))
                        return true;
        return false;
}

static int check_disk(const Inventory *guests, const Guest *g, const DiskRef *disk, struct storaged_error *err)
{
        if (disk->section)
                return refuse_replace(
                        g, MSG(ITS_SNAPSHOTS_NEED_THEM, "its snapshots or pending changes have them: remove those"),
                        err);
        if (disk->is_shareable)
                return refuse_replace(
                        g, MSG(IT_SHARES_A_DISK, "it shares one of them with other guests: detach that one"), err);
        if (disk->pinned)
                return refuse_replace(g, disk->pinned, err);
        if (is_needed_by_ha(guests, disk))
                return refuse_replace(g, MSG(HA_MAY_START_IT, "HA may start it: run `ha-manager remove` first"), err);
        return 0;
}

int lun_copy_check_replace(const LunCopy *copy, const Inventory *guests, const Guest *g, const char *here,
                           struct storaged_error *err)
{
        if (!str_eq(g->node, here))
                return refuse_replace(g, MSG(IT_IS_ON_ANOTHER_NODE, "it is on another node: migrate it to this one"),
                                      err);
        if (g->is_running || g->is_unasked)
                return refuse_replace(g, MSG(IT_MAY_BE_RUNNING, "it may be running: shut it down"), err);
        if (g->lock)
                return refuse_replace(g, MSG(IT_IS_LOCKED_OR_HIBERNATED, "it is locked or hibernated: end that"), err);
        if (g->is_template)
                return refuse_replace(g, MSG(IT_IS_A_TEMPLATE, "it is a template"), err);
        GUEST_EACH_DISK_REF (disk, g)
                if (disk->role != DISK_REF_BACKING && disk->role != DISK_REF_UNUSED && is_on_original(copy, disk))
                        TRY(check_disk(guests, g, disk, err));
        return 0;
}
