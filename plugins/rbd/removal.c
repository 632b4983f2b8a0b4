/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Frees volumes. We use rbd_remove(), so that the Ceph cluster's trash policy applies. With
 * rbd_move_to_trash_on_remove, that call only moves the image to the trash, with its name and its snapshots.
 *
 * Without that policy, the snapshots have to be removed first, and the call deletes the objects one by one. That takes
 * minutes for a large image, and may be interrupted. So the image is first renamed to storaged-freed~NODE~ID~NAME.
 * After an interruption the volume is then either intact or gone, and the name shows which node has to finish the
 * removal.
 *
 * The storage's main worker deletes only small images, because a starting guest has to wait for that worker. Larger
 * images are deleted by the action `purge`, which runs in another worker after each `free`.
 */
#include "rbd/removal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <strings.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "common-ceph/ceph-fence.h"
#include "rbd/header.h"

#define FREED "storaged-freed~"
#define CODE_UNFINISHED "REMOVAL_UNFINISHED"

/* --- deleting an image's data and snapshots */

typedef struct Progress {
        RbdStore *store;
        int result;
} Progress;

static int on_progress(uint64_t done, uint64_t total, void *userdata)
{
        Progress *progress = userdata;
        const struct storaged_host *host = progress->store->cluster.host;

        ceph_watch_again(&progress->store->cluster.watch);
        progress->result = host->progress(host->handle, done, total);
        return progress->result;
}

static int remove_snapshots(RbdStore *s, const char *id, const char *name, STORAGED_ERR)
{
        AUTO(image_closep) rbd_image_t image = NULL;
        AUTO(snap_list_deinit) SnapList snaps = { 0 };
        int r;

        r = rbd_open_by_id(s->io, id, &image, NULL);
        if (r < 0)
                return image_fail(s, r, "open", name, err);
        TRY(image_snapshots(s, image, name, &snaps, err));
        for (int i = 0; i < snaps.n; i++) {
                ceph_watch_again(&s->cluster.watch);
                TRY(image_remove_snapshot(s, image, name, snaps.items[i].name, err));
        }
        return 0;
}

/*
 * Locks the removal of an image on this node, and returns the descriptor to close. Without the lock, two workers that
 * delete one image would each find the image in use by the other.
 */
static int claim(const RbdStore *s, const char *id)
{
        const struct flock byte = { .l_type = F_WRLCK,
                                    .l_start = (off_t) (strtoull(id, NULL, 16) % INT32_MAX),
                                    .l_len = 1 };
        AUTO(closep) int fd = -EBADF;
        char path[512];

        (void) snprintf(path, sizeof(path), "%s/rbd-removals.lock", s->cluster.host->run_dir);
        fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        return fd < 0 || fcntl(fd, F_OFD_SETLK, &byte) < 0 ? -errno : TAKE_FD(fd);
}

static int remove_image(RbdStore *s, const Removal *removal, Progress *progress)
{
        if (!removal->image)
                return rbd_trash_remove_with_progress(s->io, removal->id, true, on_progress, progress);
        return rbd_remove_with_progress(s->io, removal->image, on_progress, progress);
}

/*
 * Deletes an image's data. Its snapshots are removed only if librbd reports that they prevent the deletion. librbd
 * never reports that for an image that the trash policy keeps, or that is being restored, so such an image keeps its
 * snapshots.
 */
static int delete_data(RbdStore *s, const Removal *removal, STORAGED_ERR)
{
        Progress progress = { .store = s };
        int r = remove_image(s, removal, &progress);

        if (r == -ENOTEMPTY) {
                TRY(remove_snapshots(s, removal->id, removal->name, err));
                r = remove_image(s, removal, &progress);
        }
        if (r < 0 && progress.result < 0)
                return error_set(err, progress.result,
                                 "storage '%s': " MSG(CANCELLED_WHILE_DELETING_DATA,
                                                      "cancelled while deleting the data of '%s'"),
                                 s->cluster.storage, removal->name);
        return r < 0 && r != -ENOENT ? image_fail(s, r, "delete the data of", removal->name, err) : 0;
}

/* --- freeing a volume */

/*
 * Returns 1 if rbd_remove() keeps this pool's images in the trash, else 0. We ask librbd for the option, because it
 * combines all the places where the option can be set.
 */
static int has_trash_policy(RbdStore *s)
{
        AUTO(freep) rbd_config_option_t *options = NULL;
        bool is_set = false;
        int n = 128, r;

        do {
                free(options);
                options = calloc((size_t) n, sizeof(*options));
                r = options ? rbd_config_pool_list(s->io, options, &n) : -ENOMEM;
        } while (r == -ERANGE); /* n is now the required size */
        if (r < 0)
                return r;
        for (int i = 0; i < n; i++)
                if (str_eq(options[i].name, "rbd_move_to_trash_on_remove"))
                        is_set = strcasecmp(options[i].value, "false") != 0 && !str_eq(options[i].value, "0");
        rbd_config_pool_list_cleanup(options, n);
        return is_set;
}

static int remove_into_trash(RbdStore *s, const char *name, STORAGED_ERR)
{
        const struct storaged_host *host = s->cluster.host;
        int r = rbd_remove(s->io, name);

        if (r < 0)
                return image_fail(s, r, "free", name, err);
        host->log(host->handle, STORAGED_LOG_INFO,
                  "'%s' is kept in the trash of pool '%s', because rbd_move_to_trash_on_remove is set", name, s->pool);
        return 0;
}

/* Removes the object by which librbd opens an image under this name, if it leads to the image with this id. */
static int drop_name(RbdStore *s, const char *name, const char *id)
{
        AUTO(freep) char *object = NULL;
        char known[IMAGE_ID_MAX];
        int r = image_id(s, name, known);

        if (r == -ENOENT || (r >= 0 && !str_eq(known, id)))
                return 0;
        if (r < 0)
                return r;
        object = xasprintf("rbd_id.%s", name);
        return rados_remove(s->io, object);
}

/*
 * Renames the image for its removal. It first cleans up after an interrupted rename, because librbd's rename is not
 * atomic: it adds the new name, changes the pool's directory, and then drops the old name.
 */
static int rename_for_removal(RbdStore *s, Removal *removal, STORAGED_ERR)
{
        int r = drop_name(s, removal->image, removal->id);

        if (r >= 0)
                r = rbd_rename(s->io, removal->name, removal->image);
        /* A full pool has no space for the new name's object, so use the trash instead. */
        if ((r == -EDQUOT || r == -ENOSPC) && trash_put(s, removal) >= 0) {
                removal->image = NULL;
                return 0;
        }
        return r < 0 ? image_fail(s, r, "free", removal->name, err) : 0;
}

static int check_free(RbdStore *s, const char *name, bool goes_to_trash, char id[static IMAGE_ID_MAX], STORAGED_ERR)
{
        AUTO(image_closep) rbd_image_t image = NULL;
        int r;

        TRY(image_open(s, name, NULL, IMAGE_READ, &image, err));
        TRY(image_check_unused(s, image, name, "free", err));
        TRY(image_check_childless(s, image, name, goes_to_trash, err));
        TRY(image_check_groupless(s, image, name, "free", err));
        r = rbd_get_id(image, id, IMAGE_ID_MAX);
        return r < 0 ? image_fail(s, r, "open", name, err) : 0;
}

static int fail_after_rename(const char *name, const struct storaged_error *why, STORAGED_ERR)
{
        return error_set(
                err, why->code,
                MSG(REMOVED_BUT_SPACE_NOT_FREE_YET,
                    "volume '%s' is removed, but its space is not free yet; `pvesm repair` tries again: %.400s"),
                name, why->text);
}

int removal_begin(RbdStore *s, const char *name, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(closep) int claimed = -EBADF;
        AUTO(freep) char *image = NULL;
        char id[IMAGE_ID_MAX] = "";
        Removal removal = { .name = name, .id = id, .node = s->cluster.host->node };
        int r;

        r = has_trash_policy(s);
        if (r < 0)
                return image_fail(s, r, "free", name, err);
        TRY(check_free(s, name, r > 0, id, err));
        if (r > 0)
                return remove_into_trash(s, name, err);

        image = xasprintf(FREED "%s~%s~%s", removal.node, id, name);
        STORE_FREEING(s);
        removal.image = image;
        claimed = claim(s, id);
        TRY(store_fault(s, "rbd.free.checked", err));
        TRY(rename_for_removal(s, &removal, err));
        r = store_fault(s, "rbd.free.renamed", &why);
        if (r >= 0 && !image_is_large(s, id))
                r = delete_data(s, &removal, &why);
        return r < 0 ? fail_after_rename(name, &why, err) : 0;
}

int rbdstore_free(void *self, STORAGED_VOL, STORAGED_ERR)
{
        RbdStore *s = self;

        STORE_WATCH(s, "free '%s'", vol->name);
        TRY(store_open_patiently(s, err));
        return removal_begin(s, vol->name, err);
}

/* --- finding and finishing interrupted removals */

/* Finishes an interrupted removal. Returns 0, REMOVAL_E_UNDONE, REMOVAL_E_LEFT or an error. */
static int finish_removal(RbdStore *s, const Removal *removal, bool only_small, STORAGED_ERR)
{
        AUTO(closep) int claimed = claim(s, removal->id);
        int r;

        if (claimed == -EAGAIN)
                return REMOVAL_E_LEFT;
        STORE_FREEING(s);
        if (removal->image) {
                r = drop_name(s, removal->name, removal->id);
                if (r < 0)
                        return image_fail(s, r, "free", removal->name, err);
        } else {
                r = trash_reconcile_move(s, removal, err);
                if (r != 0)
                        return r;
        }
        if (only_small && image_is_large(s, removal->id))
                return REMOVAL_E_LEFT;
        return delete_data(s, removal, err);
}

typedef struct Report {
        storaged_finding_fn fn;
        void *userdata;
        struct storaged_error *err;
        const char *freed; /* for the action `purge`: the image that the preceding `free` has removed */
} Report;

typedef int (*RemovalFn)(RbdStore *s, const Removal *removal, const Report *to);

static int visit(RbdStore *s, const Removal *removal, bool of_any_node, RemovalFn fn, const Report *to)
{
        if (!of_any_node && !str_eq(removal->node, s->cluster.host->node))
                return 0;
        ceph_watch_again(&s->cluster.watch);
        return fn(s, removal, to);
}

/*
 * Calls `fn` for the images that were renamed for removal. librbd also lists an image whose rbd_remove() was
 * interrupted, and another rbd_remove() continues.
 */
static int each_renamed(RbdStore *s, bool of_any_node, RemovalFn fn, const Report *to)
{
        AUTO(freep) rbd_image_spec_t *images = NULL;
        size_t n = 0;
        int r = image_list_all(s->io, &images, &n);

        if (r < 0)
                return ceph_fail(&s->cluster, r, to->err,
                                 ACTION_MSG(TO_LIST_IMAGES_POOL, "list the images of pool '%s'"), s->pool);
        for (size_t i = 0; r == 0 && i < n; i++) {
                char node[REMOVAL_NODE_MAX], id[64];
                int length = 0;

                /* Compare the ID in the name, so that somebody's copy of the image is not removed. */
                if (sscanf(images[i].name, FREED "%255[^~]~%63[^~]~%n", node, id, &length) != 2 || length == 0 ||
                    !str_eq(id, images[i].id))
                        continue;
                r = visit(s, &(Removal) { images[i].name + length, id, node, images[i].name }, of_any_node, fn, to);
        }
        rbd_image_spec_list_cleanup(images, n);
        return r;
}

static int each_in_trash(RbdStore *s, bool of_any_node, RemovalFn fn, const Report *to)
{
        AUTO(freep) rbd_trash_image_info_t *entries = NULL;
        size_t n = 0;
        int r = image_list_trash(s->io, &entries, &n);

        if (r < 0)
                return ceph_fail(&s->cluster, r, to->err, ACTION_MSG(TO_LIST_TRASH_POOL, "list the trash of pool '%s'"),
                                 s->pool);
        for (size_t i = 0; r == 0 && i < n; i++) {
                char node[REMOVAL_NODE_MAX];

                if (trash_find_remover(s, &entries[i], node))
                        r = visit(s, &(Removal) { entries[i].name, entries[i].id, node }, of_any_node, fn, to);
        }
        rbd_trash_list_cleanup(entries, n);
        return r;
}

/* Calls `fn` for each removal that this node, or any node, has not finished, until it returns other than 0. */
static int each_removal(RbdStore *s, bool of_any_node, RemovalFn fn, const Report *to)
{
        int r = each_in_trash(s, of_any_node, fn, to);

        return r != 0 ? r : each_renamed(s, of_any_node, fn, to);
}

/*
 * Finishes one removal. A failure of an older removal is only logged, as it must not keep the storage inactive. The
 * health check reports what is left.
 */
static int clean_one(RbdStore *s, const Removal *removal, const Report *to)
{
        const struct storaged_host *host = s->cluster.host;
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = finish_removal(s, removal, !to->freed, &why);

        if (str_eq(to->freed, removal->name) || r == -ECANCELED)
                return r < 0 ? fail_after_rename(removal->name, &why, to->err) : 0;
        if (r < 0)
                host->log(host->handle, STORAGED_LOG_WARNING, "%s", why.text);
        else if (r == REMOVAL_E_UNDONE)
                host->log(host->handle, STORAGED_LOG_WARNING,
                          "the removal of '%s' was interrupted before it lost any data: keeping the volume",
                          removal->name);
        else if (r == 0)
                host->log(host->handle, STORAGED_LOG_INFO, "finished the interrupted removal of '%s'", removal->name);
        return 0;
}

int removal_clean(RbdStore *s, STORAGED_ERR)
{
        return each_removal(s, false, clean_one, &(Report) { .err = err });
}

int rbdstore_purge(RbdStore *s, const struct storaged_config *args, STORAGED_ERR)
{
        const Report to = { .err = err, .freed = basename(storaged_config_get(args, "volume")) };

        CEPH_WATCH(&s->cluster.watch, CEPH_LONG_MS, "delete the data of '%s'", to.freed);
        ceph_cluster_set_streaming(&s->cluster);
        TRY(store_open(s, err));
        return each_removal(s, false, clean_one, &to);
}

/* --- reporting unfinished removals in the health check, and repairing them */

static int report_one(RbdStore *s, const Removal *removal, const Report *to)
{
        char summary[768], action[512];
        const struct storaged_finding f = { .size = sizeof(f),
                                            .code = CODE_UNFINISHED,
                                            .severity = "warning",
                                            .summary = summary,
                                            .action = action,
                                            .is_repairable = str_eq(removal->node, s->cluster.host->node) };

        (void) snprintf(summary, sizeof(summary),
                        MSG(NODE_NOT_FINISHED_REMOVING,
                            "node %s has not finished removing '%s': its image (id %s) still uses space in pool '%s'"),
                        removal->node, removal->name, removal->id, s->pool);
        (void) snprintf(action, sizeof(action),
                        MSG(UNLESS_TASK_RUNNING_RUN_REPAIR,
                            "unless that task is still running, run `pvesm repair %s` on node %s"),
                        s->cluster.storage, removal->node);
        return to->fn(to->userdata, &f);
}

int rbdstore_health(void *self, storaged_finding_fn fn, void *userdata, STORAGED_ERR)
{
        RbdStore *s = self;
        int r;

        STORE_WATCH(s, ACTION_MSG(TO_LIST_TRASH_POOL, "list the trash of pool '%s'"), s->pool);
        /*
         * Reconnect to check the permissions that a starting guest would get. An existing connection keeps the Ceph
         * caps that it had at its login.
         */
        s->cluster.is_stale = true;
        TRY(store_open(s, err));
        r = TRY(ceph_cluster_check_monhost(&s->cluster, fn, userdata));
        if (r == 0)
                r = TRY(logins_report(s, fn, userdata));
        if (r == 0)
                r = TRY(store_report_read_only(s, s->pool, fn, userdata));
        if (r == 0 && s->data_pool)
                r = TRY(store_report_read_only(s, s->data_pool, fn, userdata));
        if (r == 0)
                r = TRY(ceph_fence_report(&s->cluster, fn, userdata));
        if (r == 0)
                r = receive_report(s, fn, userdata, err);
        return r != 0 ? r : each_removal(s, true, report_one, &(Report) { fn, userdata, err });
}

static int repair_one(RbdStore *s, const Removal *removal, const Report *to)
{
        char summary[512];
        const struct storaged_finding f = {
                .size = sizeof(f), .code = CODE_UNFINISHED, .severity = "info", .summary = summary
        };
        int r = TRY(finish_removal(s, removal, false, to->err));

        if (r == REMOVAL_E_LEFT)
                return 0;
        (void) snprintf(summary, sizeof(summary), "%s the interrupted removal of '%s'", r > 0 ? "undid" : "finished",
                        removal->name);
        return to->fn(to->userdata, &f);
}

int rbdstore_repair(void *self, const char *code, bool dry_run, storaged_finding_fn fn, void *userdata, STORAGED_ERR)
{
        RbdStore *s = self;

        STORE_WATCH(s, ACTION_MSG(TO_FINISH_REMOVALS_POOL, "finish removals in pool '%s'"), s->pool);
        if (strcmp(code, CODE_UNFINISHED) != 0)
                return error_set_param(
                        err, -EOPNOTSUPP, "code",
                        MSG(TYPE_RBD_NO_REPAIR,
                            "type rbd has no repair for '%.64s'; for Ceph's own checks use `pvesm ceph repair`"),
                        code);
        TRY(store_open(s, err));
        return each_removal(s, false, dry_run ? report_one : repair_one, &(Report) { fn, userdata, err });
}
