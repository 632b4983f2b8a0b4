/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Extends thin LVs while a copy writes to them. Our copy engine announces before each write how much data the image
 * will have. Other programs don't, so their LV is extended in advance, and reduced afterwards.
 */
#include "lvm/free-space.h"

#include <errno.h>
#include <sys/param.h>

#include "base/try.h"
#include "lvm/layers/layer.h"
#include "lvm/share.h"
#include "lvm/thin.h"
#include "lvm/trim-closed.h"
#include "wire/image/layout.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define SEGMENTS 64 /* an extension adds at least 1/64 of the LV, which bounds the number of segments */
/* The first size of a backup's fleecing image, which receives the blocks that the guest overwrites, in steps. */
#define FLEECING_STEPS 32
/* The size with which a task's copy begins. Loans add the rest. With saferemove, what is left over must be zeroed. */
#define TASK_STEPS 16
#define TASK_STEPS_WIPED 6

/* --- extending an LV on demand while storaged's copy engine writes to it */

typedef struct Target {
        Lvm *l;
        const char *name;
        uint64_t start; /* the image's end before the copy, plus all tables that it can get */
        uint64_t size;  /* the size that was last requested for the LV */
} Target;

static int make_room(void *self, uint64_t bytes, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Target *t = self;
        uint64_t needed = t->start + bytes, ahead = MAX(t->l->thin_step, needed / SEGMENTS);
        int r;

        if (needed <= t->size)
                return 0;
        TRY(lvm_lock(t->l, err));
        /* If space is short, retry with less headroom, because the data itself may still fit. */
        while ((r = thin_need(t->l, t->name, needed + ahead, &why)) == -ENOSPC && ahead > 0)
                ahead = ahead > t->l->state.extent ? ahead / 4 : 0;
        /* Retry once, because the daemon's monitor of thin disks may have extended the LV at the same moment. */
        if (r == -EIO)
                r = thin_need(t->l, t->name, needed + ahead, &why);
        lvm_unlock(t->l);
        t->size = lvm_round_up(t->l, needed + ahead);
        return r < 0 ? error_set(err, r, "%s", why.text) : 0;
}

int free_space_write(Lvm *l, const char *name, storaged_disk_fn fn, void *userdata, struct storaged_error *err)
{
        char path[PATH_MAX];
        Target t = { .l = l, .name = name };
        struct storaged_disk disk = {
                .size = sizeof(disk), .name = path, .fd = -EBADF, .image = path, .format = "qcow2", .self = &t
        };
        const VgLv *lv;
        ImageInfo image = { 0 };

        TRY(lvm_device_path(l, name, path, sizeof(path), err));
        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        lv = vg_find(&l->state, name);
        if (lv && thin_is(lv)) {
                disk.make_room = make_room;
                t.size = lv->bytes;
                TRY(thin_end(l, name, &t.start, err));
                TRY(lvm_qcow2_header(l, name, &image, err));
                disk.cluster_bytes = image.cluster_bytes;
                t.start += layout_get_full_size(image.cluster_bytes, image.bytes) - image.bytes;
        }
        return fn(userdata, &disk);
}

int lvm_use_disk(void *self, STORAGED_VOL, bool is_writable, storaged_disk_fn fn, void *userdata,
                 struct storaged_error *err)
{
        if (!is_writable || !str_eq(vol->format, "qcow2"))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(VOLUME_MUST_OPENED_PATH, "volume \"%s\" must be opened by its path"), vol->name);
        return free_space_write(self, vol->name, fn, userdata, err);
}

/* --- extending an LV in advance for other programs, and trimming it afterwards */

const struct storaged_property free_space_trim_params[] = {
        { .name = "volume",
          .type = STORAGED_PROPERTY_STRING,
          .flags = STORAGED_PROPERTY_REQUIRED,
          .description = "The volume's name." },
        { .name = "paused-at",
          .type = STORAGED_PROPERTY_INTEGER,
          .max = INT64_MAX / 2,
          .description = "Its guest is paused, and has written nothing beyond this byte of the logical volume." },
        { .name = "resumed",
          .type = STORAGED_PROPERTY_BOOLEAN,
          .description = "Its guest runs again: reduce the volume to what was left of its device." },
        { .name = "snapshot",
          .type = STORAGED_PROPERTY_STRING,
          .description = "Reduce this snapshot instead, which its guest only reads." },
        { .name = "checked",
          .type = STORAGED_PROPERTY_BOOLEAN,
          .description = "The image is not new, so check it, and clear the space that it gives up." },
        { 0 },
};

static int find_volume(Lvm *l, const struct storaged_config *args, struct storaged_volname *vol, const VgLv **ret,
                       struct storaged_error *err)
{
        TRY(l->host->parse_volname(l->host->handle, storaged_config_get(args, "volume") ?: "", vol, err));
        TRY(vg_reload(&l->state, &l->cmd, l->vg, err));
        return lvm_find(l, vol->name, ret, err);
}

int free_space_extend_temporarily(Lvm *l, const struct storaged_config *args, json_object **ret,
                                  struct storaged_error *err)
{
        struct storaged_volname vol = { .size = sizeof(vol) };
        const VgLv *lv = NULL;
        const uint64_t head_start = l->is_saferemove ? TASK_STEPS_WIPED : TASK_STEPS;
        uint64_t wanted, spare, size, most;

        TRY(find_volume(l, args, &vol, &lv, err));
        wanted = thin_limit(l, lv);
        if (strstr(vol.name, "-fleece-"))
                wanted = MIN(wanted, FLEECING_STEPS * l->thin_step);
        spare = l->state.free - MIN(l->state.free, thin_reserve(l));
        most = lv->bytes + spare;
        size = lvm_round_up(l, share_for_task(lv->bytes, MIN(wanted, head_start * l->thin_step), spare));
        TRY(lvm_before(l, "room.lend", err));
        TRY(thin_need(l, vol.name, size, err));
        *ret = JSON_OBJECT(J_UINT("size", size), J_UINT("most", most), J_UINT("wanted", wanted));
        return 0;
}

/*
 * Reduces an LV to its image plus the headroom of a new disk, unless the gain is too small to pause a guest for. The
 * image of a copy is new and nobody has written beyond its end, so only a guest's image gets the slow steps of checking
 * and clearing (`is_checked`).
 */
static int trim(Lvm *l, const char *name, uint64_t size, bool is_checked, struct storaged_error *err)
{
        uint64_t end = 0, spare = 2 * l->thin_step;

        TRY(thin_end(l, name, &end, err));
        if (size <= lvm_round_up(l, end + spare + MIN(spare, end / 2)))
                return 0;
        return trim_closed(l, name, spare, is_checked, err);
}

static int trim_snapshot(Lvm *l, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        char name[LVM_NAME_MAX];

        TRY(lvm_snapshot_name(vol, snap, name, err));
        if (layer_has_tag(l, name, LOOSE_TAG) && !layer_has_tag(l, name, DELETING_TAG))
                layer_trim(l, name, 0);
        return 0;
}

int free_space_trim(Lvm *l, const struct storaged_config *args, struct storaged_error *err)
{
        struct storaged_volname vol = { .size = sizeof(vol) };
        enum LvmHold hold = LVM_NOT_HELD;
        const VgLv *lv = NULL;
        const char *paused_at = storaged_config_get(args, "paused-at");
        DmDevice before = { 0 };
        uint64_t size;
        int r;

        /* Only shorten the device, because the guest is paused and there is no time even to read LVM's metadata. */
        if (paused_at) {
                TRY(l->host->parse_volname(l->host->handle, storaged_config_get(args, "volume") ?: "", &vol, err));
                return thin_shorten(l, vol.name, vol.name, strtoull(paused_at, NULL, 10), err);
        }
        TRY(find_volume(l, args, &vol, &lv, err));
        if (!thin_may_shrink(l, lv))
                return 0;
        if (storaged_config_get(args, "snapshot"))
                return trim_snapshot(l, &vol, storaged_config_get(args, "snapshot"), err);
        if (storaged_config_get_bool(args, "resumed"))
                return thin_fit(l, vol.name, vol.name, err);
        size = lv->bytes;
        TRY(dm_lookup(l->vg, vol.name, &before, err));
        r = lvm_hold(l, vol.name, STORAGED_ACTIVATION_EXCLUSIVE, &hold, err);
        if (r == 0)
                r = trim(l, vol.name, size, storaged_config_get_bool(args, "checked"), err);
        if (!before.exists) /* a device that an interrupted trim has left too short was only refreshed */
                lvm_let_go(l, vol.name, hold);
        return r;
}
