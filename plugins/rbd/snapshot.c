/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Snapshots. They can be created and removed while a guest is running: librbd asks the client that holds the image's
 * lock to do it. A rollback needs an image that nobody has open. The internal snapshot of templates, from which clones
 * are made, is not shown.
 */
#include <errno.h>
#include <stdlib.h>
#include <time.h>

#include "base/message.h"
#include "rbd/frozen.h"
#include "rbd/store.h"

bool snapshot_is_internal(const char *name)
{
        return str_eq(name, TEMPLATE_SNAPSHOT) || str_skip(name, FROZEN_PREFIX);
}

static int refuse_own(RbdStore *s, const struct storaged_volname *vol, const char *snap, STORAGED_ERR)
{
        if (!snapshot_is_internal(snap))
                return 0;
        return error_set_param(err, -EINVAL, "snapshot",
                               "storage '%s': " MSG(SNAPSHOT_NAME_RESERVED_TEMPLATES,
                                                    "the snapshot name '%s' is reserved for templates and exports, "
                                                    "and can't be used for '%s'"),
                               s->cluster.storage, snap, vol->name);
}

int rbdstore_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        RbdStore *s = self;
        AUTO(image_closep) rbd_image_t image = NULL;
        int r;

        STORE_WATCH(s, ACTION_MSG(TO_CREATE_NAMED_SNAPSHOT, "create snapshot '%s' of '%s'"), snap, vol->name);
        r = refuse_own(s, vol, snap, err);
        if (r >= 0)
                r = store_open(s, err);
        if (r >= 0)
                r = store_fault(s, "rbd.snapshot.before", err);
        if (r >= 0)
                r = image_open_whole(s, vol->name, NULL, IMAGE_WRITE, &image, err);
        if (r < 0)
                return r;
        r = image_change_snapshot(s, rbd_snap_create, image, snap);
        if (r == -EEXIST)
                return error_set_param(err, r, "snapshot",
                                       "storage '%s': " MSG(QUOTED_VOLUME_ALREADY_HAS_SNAPSHOT,
                                                            "volume '%s' already has a snapshot '%s'"),
                                       s->cluster.storage, vol->name, snap);
        return r < 0 ? image_fail(s, r, "create a snapshot of", vol->name, err) : 0;
}

static int no_snapshot(RbdStore *s, const struct storaged_volname *vol, const char *snap, STORAGED_ERR)
{
        return error_set_param(err, -ENOENT, "snapshot",
                               "storage '%s': " MSG(QUOTED_VOLUME_HAS_NO_SNAPSHOT, "volume '%s' has no snapshot '%s'"),
                               s->cluster.storage, vol->name, snap);
}

int rbdstore_check_rollback(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        RbdStore *s = self;
        AUTO(image_closep) rbd_image_t look = NULL;
        int r;

        STORE_WATCH(s, ACTION_MSG(TO_ROLL_BACK_TO_SNAPSHOT, "roll '%s' back to '%s'"), vol->name, snap);
        r = refuse_own(s, vol, snap, err);
        if (r >= 0)
                r = store_open(s, err);
        if (r >= 0)
                r = image_open_whole(s, vol->name, snap, IMAGE_READ, &look, err);
        return r < 0 ? r : image_check_unused(s, look, vol->name, "roll back", err);
}

int rbdstore_rollback(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        RbdStore *s = self;
        AUTO(image_closep) rbd_image_t image = NULL;
        int r = rbdstore_check_rollback(s, vol, snap, err);

        CEPH_WATCH(&s->cluster.watch, CEPH_LONG_MS, "finish the rollback of '%s' to '%s'", vol->name, snap);
        ceph_cluster_set_streaming(&s->cluster);
        if (r >= 0)
                r = store_fault(s, "rbd.rollback.before", err);
        if (r >= 0)
                r = image_open(s, vol->name, NULL, IMAGE_WRITE, &image, err);
        if (r < 0)
                return r;
        r = image_roll_back(s, image, vol->name, snap, err);
        if (r == -ETIMEDOUT) /* closing the image would release the lock, which lets an activation finish this */
                s->cluster.host->give_up(s->cluster.host->handle, err);
        return r;
}

int rbdstore_delete_snapshot(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        RbdStore *s = self;
        AUTO(image_closep) rbd_image_t image = NULL;
        AUTO(snap_list_deinit) SnapList snaps = { 0 };
        int r;

        STORE_WATCH(s, ACTION_MSG(TO_REMOVE_SNAPSHOT_OF, "remove snapshot '%s' of '%s'"), snap, vol->name);
        r = refuse_own(s, vol, snap, err);
        if (r >= 0)
                r = store_open(s, err);
        if (r < 0)
                return r;
        STORE_FREEING(s);
        r = store_fault(s, "rbd.delete_snapshot.before", err);
        if (r >= 0)
                r = image_open_whole(s, vol->name, NULL, IMAGE_WRITE, &image, err);
        if (r >= 0)
                r = image_snapshots(s, image, vol->name, &snaps, err);
        if (r >= 0 && !snap_list_has(&snaps, snap))
                r = no_snapshot(s, vol, snap, err);
        return r < 0 ? r : image_remove_snapshot(s, image, vol->name, snap, err);
}

int rbdstore_list_snapshots(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, STORAGED_ERR)
{
        RbdStore *s = self;
        AUTO(image_closep) rbd_image_t image = NULL;
        AUTO(snap_list_deinit) SnapList snaps = { 0 };
        const char *parent = NULL;
        int r;

        STORE_WATCH(s, "list the snapshots of '%s'", vol->name);
        r = store_open(s, err);
        if (r >= 0)
                r = image_open(s, vol->name, NULL, IMAGE_READ, &image, err);
        if (r >= 0)
                r = image_snapshots(s, image, vol->name, &snaps, err);
        for (int i = 0; r == 0 && i < snaps.n; i++) {
                struct storaged_snapshot row = { .size = sizeof(row), .name = snaps.items[i].name, .parent = parent };
                struct timespec made = { 0 };

                if (snapshot_is_internal(row.name))
                        continue;
                if (rbd_snap_get_timestamp(image, snaps.items[i].id, &made) >= 0)
                        row.ctime = made.tv_sec;
                parent = row.name;
                r = fn(userdata, &row);
        }
        return r;
}
