/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Free extents still have the data of earlier volumes. So new space is first allocated as a scratch LV, zero-NAME, and
 * is zeroed there. That LV is no volume for any release or for Proxmox VE, has the activation-skip flag, and is tagged
 * as unfinished. If its worker or its node dies, it is removed like any other unfinished LV (leftovers.c).
 *
 * For a new volume, the scratch LV is then renamed. For an enlargement it is removed, and the volume is extended by
 * exactly its extents. So at no moment does the metadata give a volume extents that are not zeroed.
 */
#include "lvm/new-space.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common-lvm/reserve.h"
#include "common-lvm/stray.h"
#include "common-lvm/unfinished.h"
#include "lvm/zero.h"
#include "wire/json-rows.h"

/* --- the scratch LV */

typedef struct Scratch {
        Lvm *l;
        const char *volume; /* the name of the volume that the space is for */
        uint32_t vmid;
        uint64_t bytes;
        char name[LVM_NAME_MAX]; /* "" unless the LV exists */
} Scratch;

/* Removes the LV after a failure. If that fails too, its tag has it removed when this worker has ended. */
static void scratch_deinit(Scratch *s)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (s->name[0] && lvm_lock(s->l, &ignored) == 0)
                (void) lvm_remove(s->l, s->name, &ignored);
        vg_forget(&s->l->state);
}

/* `layout` has further options for lvcreate. The LV is put on `device` if that is not "" and has the space. */
static int scratch_create(Scratch *s, const char *layout, const char *device, struct storaged_error *err)
{
        char name[LVM_NAME_MAX], tag[UNFINISHED_TAG_MAX];
        AUTO(freep) char *options = NULL;
        unsigned n = 0;

        (void) snprintf(name, sizeof(name), SCRATCH_PREFIX "%.60s", s->volume);
        while (vg_find(&s->l->state, name))
                (void) snprintf(name, sizeof(name), SCRATCH_PREFIX "%.60s.%u", s->volume, ++n);
        unfinished_tag(s->l, tag);
        options = xasprintf("--addtag %s %s", tag, layout);
        TRY(lvm_create_lv(s->l,
                          &(NewLv) { name, s->vmid, s->bytes, options, .volume = s->volume, .device = device,
                                     .is_used_next = true, .is_skipped = true },
                          err));
        memcpy(s->name, name, sizeof(name));
        vg_forget(&s->l->state);
        return 0;
}

static int explain_failure(const Scratch *s, int r, struct storaged_error *err)
{
        Lvm *l = s->l;

        if (r == -ENOSPC)
                return lvm_cmd_blame_array(&l->cmd, ACTION_MSG(TO_ZERO_NEW_SPACE, "zero new space"), err);
        if (r == -EILSEQ)
                return error_set(err, -EIO,
                                 MSG(ARRAY_KEEPS_DATA_AFTER_ZEROING,
                                     "the new space of volume %s:%s still has data after it was zeroed: the array "
                                     "ignores that command; check it with `pvesm lun test`"),
                                 l->storage, s->volume);
        return error_set(err, r, MSG(CANNOT_ZERO_NEW_SPACE, "cannot zero the new space of volume %s:%s: %s"),
                         l->storage, s->volume, strerror(-r));
}

static int write_zeroes(const Scratch *s, struct storaged_error *err)
{
        const struct storaged_host *host = s->l->host;
        AUTO(closep) int fd = -EBADF;
        char path[PATH_MAX];
        DmDevice d;
        int r;

        TRY(lvm_device_path(s->l, s->name, path, sizeof(path), err));
        TRY(dm_lookup(s->l->vg, s->name, &d, err));
        fd = open(path, O_RDWR | O_DIRECT | O_CLOEXEC);
        if (fd < 0)
                return explain_failure(s, -errno, err);
        TRY(lvm_fault(s->l, "zero.before", err));
        r = zero_device(&(Zeroing) { fd, d.bytes, s->l->saferemove_step, host->progress, host->handle });
        return r < 0 ? explain_failure(s, r, err) : 0;
}

/* A lock manager has to release its lock. Without one, the kernel is enough, which saves a scan of the group. */
static int deactivate(const Scratch *s, struct storaged_error *err)
{
        Lvm *l = s->l;

        if (!vg_is_shared(&l->state))
                return dm_remove(l->vg, s->name, err);
        return lvm_cmd(&l->cmd, ACTION_MSG(TO_DEACTIVATE_NEW_VOLUME, "deactivate a new volume"), err,
                       "lvchange -y -an %s/%s", l->vg, s->name);
}

/* Zeroes the LV without the storage's lock. Returns with that lock, an inactive LV, and a current l->state. */
static int scratch_zero(const Scratch *s, struct storaged_error *err)
{
        Lvm *l = s->l;

        lvm_unlock(l);
        TRY(write_zeroes(s, err));
        TRY(deactivate(s, err));
        TRY(lvm_fault(l, "zero.written", err));
        TRY(lvm_lock(l, err));
        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        return lvm_before(l, "zero.locked", err);
}

/* --- a new volume */

int new_space_alloc(Lvm *l, const struct storaged_alloc_spec *spec, char name[static LVM_NAME_MAX],
                    struct storaged_error *err)
{
        AUTO(scratch_deinit) Scratch s = { l, name, spec->vmid, spec->bytes };

        TRY(scratch_create(&s, "", "", err));
        TRY(lvm_fault(l, "alloc.created", err));
        TRY(scratch_zero(&s, err));
        TRY(lvm_new_name(l, spec->vmid, spec->format, spec->name, name, err));
        TRY(lvm_forget(l, name, err));
        TRY(lvm_rename_lv(l, ACTION_MSG(TO_RENAME_VOLUME, "rename a volume"), s.name, name, err));
        memcpy(s.name, name, sizeof(s.name));
        TRY(lvm_fault(l, "zero.renamed", err));
        TRY(unfinished_end_skipped(l, name, err));
        s.name[0] = '\0';
        return 0;
}

/* --- an enlargement */

/* Asks LVM for the segments of an LV, in their order. The rows belong to *ret_report. */
static int list_segments(Lvm *l, const char *name, json_object **ret_report, json_object **ret_rows,
                         struct storaged_error *err)
{
        TRY(lvm_cmd_report(&l->cmd, ACTION_MSG(TO_FIND_VOLUMES_LUNS, "find its volumes on the LUNs"), ret_report, err,
                           "lvs --segments --reportformat json --units b --nosuffix "
                           "-o segtype,stripes,stripe_size,seg_pe_ranges %s/%s",
                           l->vg, name));
        *ret_rows = json_get(json_get_row(json_get(*ret_report, "report"), 0), "seg");
        return 0;
}

static const char *get_field(json_object *segment, const char *key)
{
        return json_get_string(segment, key) ?: "";
}

/* Creates a scratch LV whose extents can continue the volume's last segment: on the same LUN, or with its stripes. */
static int scratch_create_like(Scratch *s, struct storaged_error *err)
{
        AUTO(freep) char *layout = NULL, *device = NULL;
        AUTO_JSON *report = NULL;
        json_object *rows, *last;
        const char *ranges;

        TRY(list_segments(s->l, s->volume, &report, &rows, err));
        last = json_get_row(rows, json_count_rows(rows) - 1);
        ranges = get_field(last, "seg_pe_ranges");
        if (str_eq(get_field(last, "segtype"), "linear")) {
                device = xstrndup(ranges, strcspn(ranges, ":"));
                return scratch_create(s, "", device, err);
        }
        if (!str_eq(get_field(last, "segtype"), "striped"))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(CANNOT_ZERO_SPACE_OF_LAYOUT,
                                     "volume %s:%s has LVM's type '%s', whose new space can't be zeroed beforehand: "
                                     "move it to another storage, or run `pvesm set %s --zero-new-space 0`"),
                                 s->l->storage, s->volume, get_field(last, "segtype"), s->l->storage);
        layout = xasprintf("-i %s -I %sb", get_field(last, "stripes"), get_field(last, "stripe_size"));
        return scratch_create(s, layout, "", err);
}

/* Appends the extents that the segments have on one device, if any, as " DEVICE:0-9:20-29". */
static void add_extents_on(const char *device, json_object *segments, StrBuf *b)
{
        AUTO(freep) char *prefix = xasprintf("%s:", device);
        bool is_first = true;

        JSON_EACH (segment, segments) {
                AUTO(strlist_deinit) StrList ranges = STRLIST_INIT;

                alloc_check(strlist_split(&ranges, get_field(segment, "seg_pe_ranges"), " ") >= 0);
                VEC_EACH (range, &ranges) {
                        const char *extents = str_skip(*range, prefix);

                        if (extents && is_first)
                                strbuf_addf(b, " %s", device);
                        if (extents)
                                strbuf_addf(b, ":%s", extents);
                        is_first &= !extents;
                }
        }
}

/* Lists the LV's extents for lvextend. Each device is one word, because a command has at most 64. */
static int list_extents(const Scratch *s, StrBuf *ret, struct storaged_error *err)
{
        const Vg *vg = &s->l->state;
        AUTO_JSON *report = NULL;
        json_object *rows;

        TRY(list_segments(s->l, s->name, &report, &rows, err));
        for (const VgPv *pv = vg->pvs; pv < vg->pvs + vg->n_pvs; pv++)
                add_extents_on(pv->device, rows, ret);
        alloc_check(strbuf_error(ret) == 0);
        /* Without a list, lvextend would take any extents. */
        return ret->len > 0 ? 0 : explain_failure(s, -ENXIO, err);
}

/* If another program takes one of the extents between the two commands, lvextend fails: it may use no others. */
static int hand_over(Scratch *s, uint64_t bytes, const char *extents, struct storaged_error *err)
{
        Lvm *l = s->l;
        int r;

        l->cmd.keeps_data = true;
        r = lvm_remove(l, s->name, err);
        l->cmd.keeps_data = false;
        TRY(r);
        s->name[0] = '\0';
        TRY(lvm_fault(l, "zero.removed", err));
        return lvm_cmd(&l->cmd, ACTION_MSG(TO_EXTEND_VOLUME, "extend a volume"), err,
                       "lvextend -y --alloc anywhere -L %" PRIu64 "b %s/%s%s", bytes, l->vg, s->volume, extents);
}

int new_space_extend(Lvm *l, STORAGED_VOL, uint64_t bytes, struct storaged_error *err)
{
        AUTO(scratch_deinit) Scratch s = { l, vol->name, vol->vmid };
        AUTO(strbuf_deinit) StrBuf extents = STRBUF_INIT;
        AUTO(freep) char *uuid = NULL;
        const VgLv *lv, *scratch;
        uint64_t old_bytes;
        int r;

        TRY(lvm_find(l, vol->name, &lv, err));
        if (lv->bytes >= bytes)
                return 0;
        if (lv->is_moving)
                return error_set(err, -EBUSY,
                                 MSG(CANNOT_ENLARGE_DURING_PVMOVE,
                                     "pvmove is moving volume %s:%s: enlarge it when the move has ended"),
                                 l->storage, vol->name);
        uuid = xstrdup(lv->uuid);
        old_bytes = lv->bytes;
        s.bytes = bytes - old_bytes;
        TRY(scratch_create_like(&s, err));
        TRY(scratch_zero(&s, err));

        lv = vg_find(&l->state, vol->name);
        scratch = vg_find(&l->state, s.name);
        const bool is_unchanged = lv && str_eq(lv->uuid, uuid) && lv->bytes == old_bytes;
        if (!is_unchanged || !scratch)
                return error_set(err, -ESTALE,
                                 MSG(VOLUME_CHANGED_WHILE_ZEROING,
                                     "volume %s:%s was resized, renamed or removed while its new space was being "
                                     "zeroed: check its size, and try again"),
                                 l->storage, vol->name);
        bytes = old_bytes + scratch->bytes;
        TRY(list_extents(&s, &extents, err));
        TRY(stray_refuse_allocation(l, err));
        TRY(lvm_cmd_hold(&l->cmd, ACTION_MSG(TO_EXTEND_VOLUME, "extend a volume"), err));
        r = hand_over(&s, bytes, extents.data, err);
        lvm_cmd_release(&l->cmd);
        return r;
}
