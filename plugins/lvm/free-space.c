/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Our copy engine says before each write how much data the image will have. Other programs don't, so they borrow room
 * for the worst case.
 */
#include "lvm/free-space.h"

#include <errno.h>
#include <sys/param.h>

#include "base/try.h"
#include "common-lvm/dm.h"
#include "lvm/layers/layer.h"
#include "lvm/share.h"
#include "lvm/thin.h"
#include "wire/json.h"

#define SEGMENTS 64       /* an extension adds this part of the LV or more, which bounds their number */
#define FLEECING_STEPS 32 /* half of them last for the 10 s until the next loan, at over a step a second */

/* --- the copy engine */

typedef struct Target {
        Lvm *l;
        const char *name;
        uint64_t start; /* the image's end before the copy, plus all tables that it can get */
        uint64_t size;  /* that the LV was asked to have */
} Target;

static int make_room(void *self, uint64_t bytes, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Target *t = self;
        uint64_t needed = t->start + bytes, ahead = MAX(t->l->thin_step, needed / SEGMENTS);
        int r;

        if (needed <= t->size)
                return 0;
        r = lvm_lock(t->l, err);
        if (r < 0)
                return r;
        /* The data may still fit where a whole step does not. */
        while (r == 0 && (r = thin_need(t->l, t->name, needed + ahead, &why)) == -ENOSPC && ahead > 0) {
                ahead = ahead > t->l->state.extent ? ahead / 4 : 0;
                r = 0;
        }
        if (r == -EIO) /* the watcher may have extended it at the same moment */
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
        int r = lvm_device_path(l, name, path, sizeof(path), err) ?: vg_refresh(&l->state, &l->cmd, l->vg, err);
        const VgLv *lv = r < 0 ? NULL : vg_find(&l->state, name);
        uint64_t bytes = 0;

        if (lv && thin_is(lv)) {
                disk.make_room = make_room;
                t.size = lv->bytes;
                r = thin_end(l, name, &t.start, err) ?: lvm_qcow2_size(l, name, &bytes, err);
                t.start += lvm_qcow2_image_bytes(bytes) - bytes;
        }
        if (r < 0)
                return r;
        return fn(userdata, &disk);
}

int lvm_use_disk(void *self, STORAGED_VOL, bool is_writable, storaged_disk_fn fn, void *userdata,
                 struct storaged_error *err)
{
        if (!is_writable || !str_eq(vol->format, "qcow2"))
                return error_set(err, -EOPNOTSUPP, "volume \"%s\" must be opened by its path", vol->name);
        return free_space_write(self, vol->name, fn, userdata, err);
}

/* --- other programs */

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
        { 0 },
};

static int find_volume(Lvm *l, const struct storaged_config *args, struct storaged_volname *vol, const VgLv **ret,
                       struct storaged_error *err)
{
        int r = l->host->parse_volname(l->host->handle, storaged_config_get(args, "volume") ?: "", vol, err);

        r = r ?: vg_reload(&l->state, &l->cmd, l->vg, err);
        if (r != 0)
                return r;
        return lvm_find(l, vol->name, ret, err);
}

int free_space_lend(Lvm *l, const struct storaged_config *args, json_object **ret, struct storaged_error *err)
{
        struct storaged_volname vol = { .size = sizeof(vol) };
        const VgLv *lv = NULL;
        uint64_t limit, wanted, spare, size, end = 0, written = 0;
        int r;

        TRY(find_volume(l, args, &vol, &lv, err) ?: thin_end(l, vol.name, &end, err));
        (void) dm_get_write_end(l->vg, vol.name, lv->bytes,
                                &written); /* the watcher traces the targets of QEMU's jobs */
        end = MAX(end, written);
        limit = wanted = thin_limit(l, lv);
        if (strstr(vol.name, "-fleece-")) /* it gets only what its guest overwrites during a backup */
                wanted = MIN(limit, lvm_round_up(l, share_ahead(lv->bytes, end, FLEECING_STEPS * l->thin_step)));
        spare = l->state.free - MIN(l->state.free, thin_reserve(l));
        size = lvm_round_up(l, share_for_temp_extension(lv->bytes, end, wanted, spare));
        TRY(lvm_before(l, "room.lend", err) ?: thin_need(l, vol.name, size, err));
        *ret = json_object_new_object();
        r = json_add_uint(*ret, "size", size) ?: json_add_uint(*ret, "limit", limit) ?: json_add_uint(*ret, "wanted", wanted);
        return r < 0 ? error_set(err, r, "out of memory") : 0;
}

/*
 * It keeps the room of a new disk. A little more is not worth pausing a guest for. The image is new, and nobody
 * has written beyond its end. So it is neither checked nor cleared, which would take the longer the larger it is.
 */
static int trim(Lvm *l, const char *name, uint64_t size, struct storaged_error *err)
{
        uint64_t end = 0, spare = 2 * l->thin_step;
        int r;

        TRY(thin_end(l, name, &end, err));
        if (size <= lvm_round_up(l, end + spare + MIN(spare, end / 2)))
                return 0;
        r = lvm_refuse_open(l, name, err);
        r = r ?: lvm_before(l, "thin.trim", err);
        if (r != 0)
                return r;
        return thin_reduce(l, name, lvm_round_up(l, end + spare), err);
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
        uint64_t size;
        int r;

        if (paused_at) { /* not even a report of LVM */
                r = l->host->parse_volname(l->host->handle, storaged_config_get(args, "volume") ?: "", &vol, err);
                if (r != 0)
                        return r;
                return thin_shorten(l, vol.name, vol.name, strtoull(paused_at, NULL, 10), err);
        }
        r = find_volume(l, args, &vol, &lv, err);
        if (r < 0 || !thin_is(lv))
                return r;
        if (storaged_config_get(args, "snapshot"))
                return trim_snapshot(l, &vol, storaged_config_get(args, "snapshot"), err);
        if (storaged_config_get_bool(args, "resumed"))
                return thin_fit(l, vol.name, vol.name, err);
        size = lv->bytes;
        r = lvm_hold(l, vol.name, STORAGED_ACTIVATION_EXCLUSIVE, &hold, err);
        if (r == 0)
                r = trim(l, vol.name, size, err);
        lvm_let_go(l, vol.name, hold);
        return r;
}
