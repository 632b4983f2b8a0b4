/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Opens and checks images, and makes error messages of librbd's error codes. No image stays open between two calls of
 * the plugin: if a worker died with an open image, it would block other clients for another 30 s.
 */
#include <errno.h>
#include <stdlib.h>

#include "base/message.h"
#include "rbd/watchers.h"

#define SMALL_BYTES (UINT64_C(1) << 30)

/* Whether the image is a read-only copy, mirrored from another cluster. */
static bool is_mirrors_copy(RbdStore *s, const char *name)
{
        AUTO(image_closep) rbd_image_t image = NULL;
        rbd_mirror_image_info_t info = { 0 };
        bool r;

        if (rbd_open_read_only(s->io, name, &image, NULL) < 0 ||
            rbd_mirror_image_get_info(image, &info, sizeof(info)) < 0)
                return false;
        r = info.state == RBD_MIRROR_IMAGE_ENABLED && !info.primary;
        (void) rbd_mirror_image_get_info_cleanup(&info);
        return r;
}

int image_fail(RbdStore *s, int code, const char *action, const char *name, STORAGED_ERR)
{
        char place[256];

        (void) store_place(s, place, sizeof(place));
        if (code == -ENOENT)
                return error_set_param(err, code, "volume",
                                       "storage '%s': can't %s '%s': " MSG(IMAGE_NOT_FOUND, "image not found in %s"),
                                       s->cluster.storage, action, name, place);
        if (code == -EROFS && is_mirrors_copy(s, name))
                return error_set(
                        err, code,
                        "storage '%s': can't %s '%s': " MSG(READ_ONLY_COPY_MIRRORED,
                                                            "it is a read-only copy, mirrored from another cluster; "
                                                            "promote it first (rbd mirror image promote)"),
                        s->cluster.storage, action, name);
        if (code == -EROFS || code == -EBUSY)
                return error_set(err, -EBUSY,
                                 "storage '%s': can't %s '%s': " MSG(
                                         ANOTHER_CLIENT_OPEN_LOCKED,
                                         "another client has it open or locked; stop what uses it first"),
                                 s->cluster.storage, action, name);
        return ceph_fail(&s->cluster, code, err, "%s '%s' in %s", action, name, place);
}

int image_open(RbdStore *s, const char *name, const char *snap, enum image_mode mode, rbd_image_t *ret, STORAGED_ERR)
{
        rbd_image_t image = NULL;
        int r;

        /* These are dozens of requests in a row, and busy OSDs are slow. Each request keeps its own timeout. */
        ceph_watch_extend(&s->cluster.watch, CEPH_NOTIFY_MS);
        r = mode == IMAGE_WRITE ? rbd_open(s->io, name, &image, snap) : rbd_open_read_only(s->io, name, &image, snap);
        if (r == -ENOENT && snap && image_exists(s, name, NULL) == 1)
                return error_set_param(
                        err, r, "snapshot",
                        "storage '%s': " MSG(QUOTED_VOLUME_HAS_NO_SNAPSHOT, "volume '%s' has no snapshot '%s'"),
                        s->cluster.storage, name, snap);
        if (r < 0)
                return image_fail(s, r, "open", name, err);
        ceph_watch_again(&s->cluster.watch);
        *ret = image;
        return 0;
}

int image_exists(RbdStore *s, const char *name, STORAGED_ERR)
{
        char object[STORAGED_VOLNAME_MAX + 16];
        uint64_t size;
        time_t mtime;
        int r;

        (void) snprintf(object, sizeof(object), "rbd_id.%s", name);
        r = rados_stat(s->io, object, &size, &mtime);
        if (r < 0 && r != -ENOENT)
                return ceph_fail(&s->cluster, r, err, ACTION_MSG(TO_CHECK_WHETHER_EXISTS, "check whether '%s' exists"),
                                 name);
        return r == 0;
}

bool image_is_large(RbdStore *s, const char *id)
{
        AUTO(image_closep) rbd_image_t image = NULL;
        uint64_t bytes = 0;

        return rbd_open_by_id_read_only(s->io, id, &image, NULL) >= 0 && rbd_get_size(image, &bytes) >= 0 &&
               bytes > SMALL_BYTES;
}

int image_check_unused(RbdStore *s, rbd_image_t image, const char *name, const char *action, STORAGED_ERR)
{
        AUTO(watchers_deinit) Watchers w = { 0 };
        int r = watchers_read(s->io, image, &w);

        if (r == -ERANGE)
                return error_set(err, -EBUSY,
                                 "storage '%s': can't %s '%s': " MSG(MORE_THAN_CLIENTS_HAVE_OPEN,
                                                                     "more than %d clients have it open"),
                                 s->cluster.storage, action, name, WATCHERS_MAX);
        if (r < 0)
                return image_fail(s, r, "list the watchers of", name, err);
        return w.n == 0 ? 0
                        : error_set(err, -EBUSY,
                                    "storage '%s': can't %s '%s': " MSG(
                                            CLIENT_HAS_OPEN, "client %s has it open%s; stop the guest first (a client "
                                                             "that died keeps it open for another 30 s)"),
                                    s->cluster.storage, action, name, w.items[0].addr,
                                    w.n > 1 ? MSG(OTHERS_TOO, ", and others, too") : "");
}

/* Lists the image's linked clones, also those in the trash. Returns 0 or -errno. */
static int list_children(rbd_image_t image, rbd_linked_image_spec_t **ret, size_t *ret_n)
{
        AUTO(freep) rbd_linked_image_spec_t *children = NULL;
        size_t n = 16;
        int r;

        do {
                free(children);
                children = calloc(n, sizeof(*children));
                r = children ? rbd_list_children3(image, children, &n) : -ENOMEM;
        } while (r == -ERANGE); /* n is now the required size */
        if (r < 0)
                return r;
        *ret = TAKE(children);
        *ret_n = n;
        return 0;
}

int image_check_childless(RbdStore *s, rbd_image_t image, const char *name, bool goes_to_trash, STORAGED_ERR)
{
        AUTO(freep) rbd_linked_image_spec_t *children = NULL;
        const rbd_linked_image_spec_t *first = NULL;
        size_t n = 0, n_needing = 0;
        int r = list_children(image, &children, &n);

        if (r < 0)
                return image_fail(s, r, "list the clones of", name, err);
        for (size_t i = 0; i < n; i++) {
                if (goes_to_trash && children[i].trash)
                        continue;
                first = first ?: &children[i];
                n_needing++;
        }
        if (first)
                r = error_set(
                        err, -EBUSY,
                        "storage '%s': can't %s '%s': " MSG(LINKED_CLONE_FREE_FIRST,
                                                            "'%s'%s is a linked clone of it; free the clone first%s"),
                        s->cluster.storage, "free", name, first->image_name,
                        n_needing > 1 ? MSG(AND_OTHERS, " (and others)") : "",
                        first->trash ? MSG(CLONE_TRASH, " (the clone is in the trash)") : "");
        rbd_linked_image_spec_list_cleanup(children, n);
        return r;
}

/* --- snapshots of an open image */

void snap_list_deinit(SnapList *l)
{
        if (l->items) {
                if (l->n > 0)
                        rbd_snap_list_end(l->items);
                free(l->items);
        }
        *l = (SnapList) { 0 };
}

/* Drops the snapshots of groups, mirroring and the trash, which can't be read or removed by name. */
static int keep_users_snapshots(rbd_image_t image, rbd_snap_info_t *items, int n)
{
        int kept = 0;

        for (int i = 0; i < n; i++) {
                rbd_snap_namespace_type_t type = RBD_SNAP_NAMESPACE_TYPE_USER;

                /* if it has vanished meanwhile, later calls report it */
                (void) rbd_snap_get_namespace_type(image, items[i].id, &type);
                if (type == RBD_SNAP_NAMESPACE_TYPE_USER)
                        items[kept++] = items[i];
                else
                        free((char *) items[i].name);
        }
        if (kept < n)
                items[kept].name = NULL; /* rbd_snap_list_end() stops here */
        return kept;
}

static int read_snapshots(RbdStore *s, rbd_image_t image, const char *name, SnapList *ret, STORAGED_ERR)
{
        int max = 16, n;

        do {
                rbd_snap_info_t *items = calloc((size_t) max, sizeof(*items));

                if (!items)
                        return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
                n = rbd_snap_list(image, items, &max);
                if (n >= 0) {
                        *ret = (SnapList) { items, n };
                        return 0;
                }
                free(items);
        } while (n == -ERANGE); /* max is now the required size */
        return image_fail(s, n, "list the snapshots of", name, err);
}

int image_snapshots(RbdStore *s, rbd_image_t image, const char *name, SnapList *ret, STORAGED_ERR)
{
        int r = read_snapshots(s, image, name, ret, err);

        if (r >= 0)
                ret->n = keep_users_snapshots(image, ret->items, ret->n);
        return r;
}

/*
 * A snapshot that a group has taken can only be removed with the group's snapshot, even after the image has left the
 * group.
 */
static int check_group_snapshots(RbdStore *s, rbd_image_t image, const char *name, const char *action, STORAGED_ERR)
{
        AUTO(snap_list_deinit) SnapList snaps = { 0 };
        int r = read_snapshots(s, image, name, &snaps, err);

        for (int i = 0; r >= 0 && i < snaps.n; i++) {
                rbd_snap_group_namespace_t group = { 0 };

                if (rbd_snap_get_group_namespace(image, snaps.items[i].id, &group, sizeof(group)) < 0)
                        continue; /* another kind of snapshot */
                r = error_set(err, -EBUSY,
                              "storage '%s': can't %s '%s': " MSG(PART_SNAPSHOT_RBD_GROUP,
                                                                  "it is part of snapshot '%s' of the RBD group '%s'; "
                                                                  "remove that snapshot first (rbd group snap rm)"),
                              s->cluster.storage, action, name, group.group_snap_name, group.group_name);
                (void) rbd_snap_group_namespace_cleanup(&group, sizeof(group));
        }
        return r;
}

int image_check_groupless(RbdStore *s, rbd_image_t image, const char *name, const char *action, STORAGED_ERR)
{
        rbd_group_info_t group = { 0 };
        int r = rbd_get_group(image, &group, sizeof(group));

        if (r < 0)
                return image_fail(s, r, "find the group of", name, err);
        if (group.name && *group.name)
                r = error_set(err, -EBUSY,
                              "storage '%s': can't %s '%s': " MSG(BELONGS_RBD_GROUP,
                                                                  "it belongs to the RBD group '%s'; remove it from "
                                                                  "the group first (rbd group image rm)"),
                              s->cluster.storage, action, name, group.name);
        (void) rbd_group_info_cleanup(&group, sizeof(group));
        return r < 0 ? r : check_group_snapshots(s, image, name, action, err);
}

bool snap_list_has(const SnapList *l, const char *name)
{
        for (int i = 0; i < l->n; i++)
                if (strcmp(l->items[i].name, name) == 0)
                        return true;
        return false;
}

int image_change_snapshot(RbdStore *s, int (*change)(rbd_image_t, const char *), rbd_image_t image, const char *snap)
{
        int r;

        ceph_cluster_set_timeout(&s->cluster, "rados_mon_op_timeout", CEPH_MON_COMMIT_S);
        r = change(image, snap);
        ceph_cluster_set_timeout(&s->cluster, "rados_mon_op_timeout", CEPH_MON_OP_S);
        return r;
}

int image_remove_snapshot(RbdStore *s, rbd_image_t image, const char *name, const char *snap, STORAGED_ERR)
{
        int is_protected = 0;
        int r = rbd_snap_is_protected(image, snap, &is_protected);

        if (r == 0 && is_protected) {
                r = rbd_snap_unprotect(image, snap);
                if (r == -EBUSY)
                        return error_set(
                                err, r,
                                "storage '%s': " MSG(CANNOT_REMOVE_SNAPSHOT,
                                                     "can't remove snapshot '%s' of '%s': it has linked clones"),
                                s->cluster.storage, snap, name);
        }
        if (r == 0)
                r = image_change_snapshot(s, rbd_snap_remove, image, snap);
        return r < 0 && r != -ENOENT ? image_fail(s, r, "remove a snapshot of", name, err) : 0;
}

int image_list_all(rados_ioctx_t io, rbd_image_spec_t **ret, size_t *ret_n)
{
        AUTO(freep) rbd_image_spec_t *images = NULL;
        size_t n = 1024;
        int r;

        do {
                free(images);
                images = calloc(n, sizeof(*images));
                r = images ? rbd_list2(io, images, &n) : -ENOMEM;
        } while (r == -ERANGE); /* n is now the required size */
        if (r < 0)
                return r;
        *ret = TAKE(images);
        *ret_n = n;
        return 0;
}

int image_list_trash(rados_ioctx_t io, rbd_trash_image_info_t **ret, size_t *ret_n)
{
        AUTO(freep) rbd_trash_image_info_t *images = NULL;
        size_t n = 64;
        int r;

        do {
                free(images);
                images = calloc(n, sizeof(*images));
                r = images ? rbd_trash_list(io, images, &n) : -ENOMEM;
        } while (r == -ERANGE); /* n is now the required size */
        if (r < 0)
                return r;
        *ret = TAKE(images);
        *ret_n = n;
        return 0;
}

/*
 * Without an object map, librbd asks for every object, but reports only those that exist. So the watch can't see the
 * progress, and the timeout of each request limits the scan instead. Windows would not do: for each of them, Ceph 16
 * scans the whole parent of a clone.
 */
int image_scan(RbdStore *s, rbd_image_t image, const char *since, uint64_t bytes, bool by_object,
               int (*fn)(uint64_t offset, size_t n, int exists, void *userdata), void *userdata)
{
        int r;

        ceph_watch_pause(&s->cluster.watch);
        r = rbd_diff_iterate2(image, since, 0, bytes, true, by_object, fn, userdata);
        ceph_watch_resume(&s->cluster.watch);
        return r;
}
