/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists, creates, resizes and renames volumes. An LV that isn't a complete volume yet (a qcow2 image without header, a
 * running import) has a tag that names the process working on it. Such LVs are not listed, and the next activation of
 * the storage removes those of dead processes of this node. The space of raw volumes comes from new-space.c.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "wire/image/image.h"
#include "common/qemu-img.h"
#include "base/try.h"
#include "common-lvm/dm.h"
#include "common-lvm/stray.h"
#include "lvm/layers/chain.h"
#include "lvm/thin.h"
#include "common-lvm/unfinished.h"
#include "lvm/layers/layer.h"
#include "lvm/incomplete.h"
#include "lvm/new-space.h"
#include "lvm/space.h"
#include "lvm/layers/template.h"

int lvm_path(void *self, STORAGED_VOL, const char *snap, char *ret, size_t ret_size, struct storaged_error *err)
{
        const Lvm *l = self;
        char lv[LVM_NAME_MAX];
        int r = snap ? lvm_snapshot_name(vol, snap, lv, err) : 0;

        return r < 0 ? r : lvm_device_path(l, snap ? lv : vol->name, ret, ret_size, err);
}

/* --- creating */

static int pread_lv(void *userdata, void *buf, size_t n, uint64_t offset)
{
        ssize_t k = pread(*(int *) userdata, buf, n, (off_t) offset);

        return k < 0 ? -errno : (int) k;
}

static ssize_t read_header(void *userdata, void *buf, size_t n, uint64_t offset)
{
        return pread_lv(userdata, buf, n, offset);
}

int lvm_qcow2_header(Lvm *l, const char *name, ImageInfo *ret, struct storaged_error *err)
{
        AUTO(closep) int fd = -EBADF;
        char path[PATH_MAX];
        int r;

        (void) snprintf(path, sizeof(path), "/dev/%s/%s", l->vg, name);
        fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        if (fd < 0)
                return error_set(err, -errno, MSG(CANT_OPEN, "cannot open %s: %s"), path, strerror(errno));
        r = image_qcow2_read(read_header, &fd, ret);
        if (r < 0)
                return error_set(err, -EIO,
                                 MSG(VOLUME_NO_VALID_QCOW2_IMAGE, "volume %s:%s has no valid qcow2 image: %s"),
                                 l->storage, name, strerror(-r));
        return 0;
}

int lvm_qcow2_size(Lvm *l, const char *name, uint64_t *ret, struct storaged_error *err)
{
        ImageInfo info = { 0 };

        TRY(lvm_qcow2_header(l, name, &info, err));
        *ret = info.bytes;
        return 0;
}

/* An empty image fits into its new LV, so only the array can lack space for it. */
static int format_new_volume(Lvm *l, const char *name, const struct storaged_alloc_spec *spec,
                             struct storaged_error *err)
{
        const uint64_t cluster = layer_choose_cluster(l, spec->bytes, spec->cluster_max);
        int r = layer_format(l, name, "", spec->bytes, cluster, err);

        if (r < 0 && strstr(err->text, strerror(ENOSPC)))
                return lvm_cmd_blame_array(&l->cmd, ACTION_MSG(TO_CREATE_VOLUME, "create a volume"), err);
        return r;
}

static int make_raw(Lvm *l, const struct storaged_alloc_spec *spec, char name[static LVM_NAME_MAX],
                    struct storaged_error *err)
{
        const bool host_tells = spec->size > offsetof(struct storaged_alloc_spec, is_filled_next); /* not 0.6.0 */
        int r;

        if (l->zeroes_new_space && !(host_tells && spec->is_filled_next))
                return new_space_alloc(l, spec, name, err);
        if (l->zeroes_new_space)
                r = incomplete_make(l, name, spec->vmid, spec->bytes, err);
        else
                r = lvm_make(l, name, spec->vmid, spec->bytes, err);
        vg_forget(&l->state);
        TRY(r);
        r = lvm_fault(l, "alloc.created", err);
        if (r < 0)
                (void) lvm_remove(l, name, NULL); /* report the first error */
        return r;
}

/* An image needs no zeroes: QEMU reads only the parts of a cluster that it has written. */
static int make_qcow2(Lvm *l, const struct storaged_alloc_spec *spec, const char *name, struct storaged_error *err)
{
        int r = l->is_thin ? thin_make(l, name, spec->vmid, spec->bytes, name, 2 * l->thin_step, err)
                           : unfinished_make(l, name, spec->vmid, spec->bytes, name, err);

        vg_forget(&l->state);
        TRY(r);
        r = lvm_fault(l, "alloc.created", err);
        if (r == 0)
                r = format_new_volume(l, name, spec, err);
        if (r == 0)
                r = unfinished_end(l, name, err);
        if (r == 0)
                r = lvm_cmd(&l->cmd, ACTION_MSG(TO_DEACTIVATE_NEW_VOLUME, "deactivate a new volume"), err,
                            "lvchange -y -an %s/%s", l->vg, name);
        if (r < 0)
                (void) lvm_remove(l, name, NULL); /* report the first error */
        return r;
}

int lvm_alloc(void *self, const struct storaged_alloc_spec *spec, char ret_volname[static STORAGED_VOLNAME_MAX],
              struct storaged_error *err)
{
        Lvm *l = self;
        char name[LVM_NAME_MAX];

        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        TRY(lvm_clean_up(l, err)); /* we hold a lock here, and may need the space */
        TRY(lvm_new_name(l, spec->vmid, spec->format, spec->name, name, err));
        TRY(space_may_promise(l, name, spec->bytes, err));
        TRY(lvm_before(l, "alloc.before", err));
        if (spec->format == STORAGED_FORMAT_QCOW2)
                TRY(make_qcow2(l, spec, name, err));
        else
                TRY(make_raw(l, spec, name, err));
        (void) snprintf(ret_volname, STORAGED_VOLNAME_MAX, "%s", name);
        return 0;
}

/* --- resize and rename */

/* Needs only one commit. A thin disk stops growing at this size. For any other, only listings would be wrong. */
int lvm_note_size(Lvm *l, const char *name, uint64_t bytes, struct storaged_error *err)
{
        const VgLv *lv = vg_find(&l->state, name);
        const char *tag = lv ? strstr(lv->tags, LVM_SIZE_TAG) : NULL;
        bool is_thin = lv && thin_is(lv);
        int r;

        if (!tag || strtoull(tag + strlen(LVM_SIZE_TAG), NULL, 10) == bytes)
                return 0;
        r = lvm_cmd(&l->cmd, ACTION_MSG(TO_RECORD_SIZE_VOLUME, "record the size of a volume"), is_thin ? err : NULL,
                    "lvchange -y --deltag %.*s --addtag " LVM_SIZE_TAG "%llu %s/%s", (int) strcspn(tag, ","), tag,
                    (unsigned long long) bytes, l->vg, name);
        vg_forget(&l->state);
        return is_thin ? r : 0;
}

/*
 * The snapshots of a volume whose image we must extend ourselves; NULL if a guest is running: its QEMU does it
 * (block_resize).
 */
static int find_chain(Lvm *l, STORAGED_VOL, Links **ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) Links *all = NULL;
        int r = lvm_refuse_open(l, vol->name, &why);

        if (r == -EBUSY)
                return 0;
        if (r < 0)
                return error_set(err, r, "%s", why.text);
        r = links_read(l, vol, &all, err);
        if (r == 0)
                r = links_need_sound(l, vol, all, err);
        if (r == 0)
                *ret = TAKE(all);
        return r;
}

static int resize_qcow2(Lvm *l, const char *name, const Links *all, uint64_t bytes, struct storaged_error *err)
{
        ChainHold hold = { 0 };
        char path[PATH_MAX], size[32];
        /*
         * Refresh first: an active LV whose size differs from the state counts as stale, and would be deactivated at
         * the end.
         */
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r < 0)
                return r;
        (void) snprintf(path, sizeof(path), "/dev/%s/%s", l->vg, name);
        (void) snprintf(size, sizeof(size), "%llu", (unsigned long long) bytes);
        r = chain_hold(l, name, all, &hold, err) ?: layer_drop_bitmaps(l, name, BITMAPS_BROKEN, err);
        if (r == 0 && !layer_has_bitmaps(l, name))
                r = chain_drop_old_bitmaps(l, all, err);
        if (r == 0)
                r = qemu_img_run(&l->dir,
                                 (const char *const[]) { "qemu-img", "resize", "-q", "-f", "qcow2", path, size, NULL },
                                 "resize", name, err);
        chain_let_go(&hold);
        return r;
}

static int check_size(Lvm *l, const VgLv *lv, bool is_qcow2, uint64_t bytes, struct storaged_error *err)
{
        uint64_t now = lv->bytes;
        enum LvmHold hold = LVM_NOT_HELD;
        char name[LVM_NAME_MAX];
        int r;

        if (is_qcow2) {
                (void) snprintf(name, sizeof(name), "%s", lv->name);
                r = lvm_hold(l, name, STORAGED_ACTIVATION_EXCLUSIVE, &hold, err);
                if (r == 0)
                        r = lvm_qcow2_size(l, name, &now, err);
                lvm_let_go(l, name, hold);
                if (r < 0)
                        return r;
        }
        /* LVM rounds up to extents, so requesting the same size again is not shrinking. */
        if (bytes < now && (is_qcow2 || (bytes + l->state.extent - 1) / l->state.extent * l->state.extent < now))
                return error_set_param(
                        err, -EINVAL, "size",
                        MSG(VOLUME_BYTES_CANNOT_SHRUNK_GUEST,
                            "volume %s:%s has %llu bytes and can't be shrunk to %llu: the guest would lose data"),
                        l->storage, lv->name, (unsigned long long) now, (unsigned long long) bytes);
        return space_may_promise(l, lv->name, bytes > now ? bytes - now : 0, err);
}

int lvm_extend_freely(Lvm *l, const VgLv *lv, uint64_t bytes, struct storaged_error *err)
{
        int r;

        if (lv->bytes >= bytes)
                return 0;
        TRY(stray_refuse_allocation(l, err));
        r = lvm_cmd(&l->cmd, ACTION_MSG(TO_EXTEND_VOLUME, "extend a volume"), err, "lvextend -y -L %llub %s/%s",
                    (unsigned long long) bytes, l->vg, lv->name);
        vg_forget(&l->state);
        return r;
}

int lvm_extend(Lvm *l, const VgLv *lv, uint64_t bytes, struct storaged_error *err)
{
        if (lv->bytes >= bytes)
                return 0;
        return thin_spare_reserve(l, lv->name, bytes - lv->bytes, err) ?: lvm_extend_freely(l, lv, bytes, err);
}

int lvm_resize(void *self, STORAGED_VOL, uint64_t bytes, struct storaged_error *err)
{
        Lvm *l = self;
        bool is_qcow2 = strcmp(vol->format, "qcow2") == 0;
        uint64_t lv_bytes = is_qcow2 ? lvm_qcow2_bytes(bytes) : bytes;
        AUTO(freep) Links *all = NULL;
        const VgLv *lv = NULL;
        int r = template_refuse(l, vol, err) ?: vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = thin_refuse_inflating(l, vol->name, err);
        if (r == 0) /* finish an interrupted rollback now: later it would undo the resize */
                r = chain_reconcile(l, vol, true, err);
        if (r == 0)
                r = lvm_find(l, vol->name, &lv, err);
        if (r == 0)
                r = lvm_forget(l, vol->name, err);
        if (r == 0)
                r = check_size(l, lv, is_qcow2, bytes, err);
        if (r == 0 && is_qcow2)
                r = find_chain(l, vol, &all, err);
        if (r == 0)
                r = lvm_before(l, "resize.before", err);
        if (r == 0 && !is_qcow2 && l->zeroes_new_space)
                r = new_space_extend(l, vol, bytes, err);
        else if (r == 0 && !thin_is(lv))
                r = lvm_extend(l, lv, lv_bytes, err);
        if (r == 0)
                r = lvm_fault(l, "resize.extended", err);
        if (r == 0 && all)
                r = resize_qcow2(l, vol->name, all, bytes, err);
        if (r == 0 && is_qcow2) /* last, so that after an interruption the next call starts from the old size */
                r = lvm_note_size(l, vol->name, bytes, err);
        return r;
}

static int refuse_chain(void *userdata, const VgLv *lv, const char *snap)
{
        (void) lv;
        *(const char **) userdata = snap;
        return 1;
}

int lvm_rename(void *self, STORAGED_VOL, uint32_t vmid, const char *name, char ret_volname[static STORAGED_VOLNAME_MAX],
               struct storaged_error *err)
{
        Lvm *l = self;
        uint32_t format = strcmp(vol->format, "qcow2") == 0 ? STORAGED_FORMAT_QCOW2 : STORAGED_FORMAT_RAW;
        char to[LVM_NAME_MAX], base[LVM_NAME_MAX];
        const char *snap = NULL;
        const VgLv *lv = NULL;
        int r = template_refuse(l, vol, err) ?: vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = thin_refuse_inflating(l, vol->name, err);
        if (r == 0)
                r = chain_reconcile(l, vol, true, err);
        if (r == 0)
                r = lvm_find(l, vol->name, &lv, err);
        if (r == 0)
                r = lvm_new_name(l, vmid, format, name, to, err);
        if (r == 0)
                r = lvm_refuse_open(l, vol->name, err);
        if (r < 0)
                return r;
        if (lvm_each_snapshot(l, vol, refuse_chain, &snap) > 0)
                return error_set(err, -EBUSY,
                                 MSG(VOLUME_SNAPSHOTS_NAMES_CONTAIN_OWN,
                                     "volume %s:%s has snapshots whose names contain its own; delete them first"),
                                 l->storage, vol->name);
        (void) template_of(l, vol->name, base);
        r = lvm_forget(l, to, err);
        if (r == 0)
                r = lvm_move(l, vol, vmid, to, err);
        if (r == 0 && format == STORAGED_FORMAT_QCOW2)
                r = lvm_cmd(&l->cmd, ACTION_MSG(TO_TAG_VOLUME, "tag a volume"), err,
                            "lvchange -y --deltag " LVM_CHAIN_TAG "%s --addtag " LVM_CHAIN_TAG "%s %s/%s", vol->name,
                            to, l->vg, to);
        if (r < 0)
                return r;
        template_name_clone(base, to, ret_volname);
        return 0;
}
