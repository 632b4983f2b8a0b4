/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "rbd/frozen.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/try.h"
#include "rbd/watchers.h"

#define NOTES "storaged_exports" /* an object whose omap has the image's id for each snapshot's name */
#define NOTES_MAX 64

/* Writes the note, or with `is_set` false removes it. */
static int write_note(RbdStore *s, const Frozen *frozen, bool is_set)
{
        const char *keys[] = { frozen->snapshot }, *values[] = { frozen->image_id };
        const size_t lengths[] = { strlen(frozen->image_id) };
        rados_write_op_t op = rados_create_write_op();
        int r;

        if (!op)
                return -ENOMEM;
        if (is_set)
                rados_write_op_omap_set(op, keys, values, lengths, 1);
        else
                rados_write_op_omap_rm_keys(op, keys, 1);
        r = rados_write_op_operate(op, s->io, NOTES, NULL, 0);
        rados_release_write_op(op);
        return r;
}

int frozen_open(RbdStore *s, const char *name, Frozen *ret_frozen, rbd_image_t *ret, STORAGED_ERR)
{
        AUTO(image_closep) rbd_image_t image = NULL;
        int r;

        TRY(image_open_whole(s, name, NULL, IMAGE_WRITE, &image, err));
        r = rbd_get_id(image, ret_frozen->image_id, sizeof(ret_frozen->image_id));
        if (r < 0)
                return image_fail(s, r, "open", name, err);
        (void) snprintf(ret_frozen->snapshot, sizeof(ret_frozen->snapshot), FROZEN_PREFIX "%" PRIu64,
                        rados_get_instance_id(s->cluster.rados));
        r = write_note(s, ret_frozen, true);
        if (r >= 0)
                r = image_change_snapshot(s, rbd_snap_create, image, ret_frozen->snapshot);
        if (r < 0)
                return image_fail(s, r, "create a snapshot of", name, err);
        return image_open(s, name, ret_frozen->snapshot, IMAGE_WRITE, ret, err);
}

static void remove_with_note(RbdStore *s, rbd_image_t image, const Frozen *frozen)
{
        if (image_remove_snapshot(s, image, frozen->image_id, frozen->snapshot, NULL) >= 0)
                (void) write_note(s, frozen, false);
}

int frozen_end(RbdStore *s, const char *name, const Frozen *frozen, int result, STORAGED_ERR)
{
        AUTO(image_closep) rbd_image_t image = NULL;
        bool exists = false;
        int r;

        if (!frozen->snapshot[0])
                return result;
        ceph_watch_again(&s->cluster.watch);
        r = rbd_open_by_id(s->io, frozen->image_id, &image, NULL);
        if (r >= 0)
                r = rbd_snap_exists(image, frozen->snapshot, &exists);
        if (r >= 0)
                remove_with_note(s, image, frozen);
        if (result < 0 || exists)
                return result;
        if (r >= 0)
                r = -ESTALE;
        return image_fail(s, r, "read a snapshot of", name, err);
}

static bool may_have_exporter(RbdStore *s, rbd_image_t image, const Frozen *frozen)
{
        const uint64_t exporter = strtoull(frozen->snapshot + strlen(FROZEN_PREFIX), NULL, 10);
        AUTO(watchers_deinit) Watchers watchers = { 0 };

        if (watchers_read(s->io, image, &watchers) < 0)
                return true;
        for (size_t i = 0; i < watchers.n; i++)
                if ((uint64_t) watchers.items[i].id == exporter)
                        return true;
        return false;
}

static void sweep_one(RbdStore *s, const Frozen *frozen)
{
        AUTO(image_closep) rbd_image_t look = NULL, image = NULL;
        int r = rbd_open_by_id_read_only(s->io, frozen->image_id, &look, NULL);

        if (r == -ENOENT)
                (void) write_note(s, frozen, false);
        if (r < 0 || may_have_exporter(s, look, frozen))
                return;
        ceph_watch_extend(&s->cluster.watch, CEPH_NOTIFY_MS);
        if (rbd_open_by_id(s->io, frozen->image_id, &image, NULL) >= 0)
                remove_with_note(s, image, frozen);
}

void frozen_sweep(RbdStore *s)
{
        rados_read_op_t op = rados_create_read_op();
        rados_omap_iter_t iter = NULL;
        char *key = NULL, *value = NULL;
        unsigned char more = 0;
        size_t n = 0;
        int r, result = 0;

        if (!op)
                return;
        rados_read_op_omap_get_vals2(op, NULL, FROZEN_PREFIX, NOTES_MAX, &iter, &more, &result);
        r = rados_read_op_operate(op, s->io, NOTES, 0);
        rados_release_read_op(op);
        const bool is_read = r >= 0 && result >= 0;
        while (is_read && rados_omap_get_next(iter, &key, &value, &n) == 0 && key) {
                Frozen frozen = { 0 };

                (void) snprintf(frozen.snapshot, sizeof(frozen.snapshot), "%s", key);
                (void) snprintf(frozen.image_id, sizeof(frozen.image_id), "%.*s", (int) n, value);
                ceph_watch_again(&s->cluster.watch);
                sweep_one(s, &frozen);
        }
        rados_omap_get_end(iter);
}
