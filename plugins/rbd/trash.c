/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Frees volumes. Removing a large image takes minutes, as its objects are deleted one by one. So it is first moved to
 * the trash, where it loses its name in one step, and then deleted. If this is interrupted, the volume is either intact
 * or gone. Starts wait for the storage's own worker, so that deletes only small images, also when it is activated. The
 * action `purge`, which follows each `free` in a worker of its own, deletes the rest.
 *
 * Administrators use the trash, too, and an image that is marked for removal may still be in use, if the move was
 * interrupted or someone has restored it. So we only delete what a removal on this node has certainly put there: its
 * metadata contains the node's name and the image's own id (clones get a copy of their parent's metadata), and its
 * deferment time is one that nobody else uses.
 */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#include "common-ceph/ceph-fence.h"
#include "rbd/header.h"

#define MARK "storaged.freed" /* metadata of an image: `NODE ID`, with the node that frees it */
#define DEFERMENT_S 3         /* only our entries have this value; `rbd trash mv` uses 0 or a number of days */
#define MARK_MAX 256
#define CODE_UNFINISHED "REMOVAL_UNFINISHED"

/* --- deleting */

typedef struct Removal {
        RbdStore *store;
        int result;
} Removal;

static int on_progress(uint64_t done, uint64_t total, void *userdata)
{
        Removal *removal = userdata;
        const struct storaged_host *host = removal->store->cluster.host;

        ceph_watch_again(&removal->store->cluster.watch);
        removal->result = host->progress(host->handle, done, total);
        return removal->result;
}

static int remove_snapshots(RbdStore *s, const char *id, const char *name, STORAGED_ERR)
{
        AUTO(image_closep) rbd_image_t image = NULL;
        AUTO(snap_list_deinit) SnapList snaps = { 0 };
        int r = rbd_open_by_id(s->io, id, &image, NULL);

        if (r < 0)
                return image_fail(s, r, "open", name, err);
        r = image_snapshots(s, image, name, &snaps, err);
        for (int i = 0; r >= 0 && i < snaps.n; i++) {
                ceph_watch_again(&s->cluster.watch);
                r = image_remove_snapshot(s, image, name, snaps.items[i].name, err);
        }
        return r;
}

/* Two workers that delete one image would each take the other for its user. Returns the descriptor to close. */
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

/*
 * librbd refuses to remove an image that is just being moved into or out of the trash, and one with snapshots. So we
 * remove snapshots only after it has reported them as the reason.
 */
static int empty_one(RbdStore *s, const char *id, const char *name, STORAGED_ERR)
{
        Removal removal = { .store = s };
        int r = rbd_trash_remove_with_progress(s->io, id, true, on_progress, &removal);

        if (r == -ENOTEMPTY) {
                r = remove_snapshots(s, id, name, err);
                if (r < 0)
                        return r;
                r = rbd_trash_remove_with_progress(s->io, id, true, on_progress, &removal);
        }
        if (r < 0 && removal.result < 0)
                return error_set(err, removal.result, "storage '%s': cancelled while deleting the data of '%s'",
                                 s->cluster.storage, name);
        return r < 0 && r != -ENOENT ? image_fail(s, r, "delete the data of", name, err) : 0;
}

/* --- moving to the trash */

/* Calls a method of Ceph's object class with a string; it returns one if `ret` is given. */
static int call_class(RbdStore *s, const char *object, const char *method, const char *text, char *ret, size_t size)
{
        char in[STORAGED_VOLNAME_MAX + sizeof(uint32_t)], out[STORAGED_VOLNAME_MAX];
        uint32_t n = (uint32_t) strlen(text), length = htole32(n);
        int r;

        if (n > STORAGED_VOLNAME_MAX)
                return -ENAMETOOLONG;
        memcpy(in, &length, sizeof(length));
        memcpy(in + sizeof(length), text, n);
        r = rados_exec(s->io, object, "rbd", method, in, sizeof(length) + n, out, sizeof(out));
        return r < 0 || !ret ? r : header_parse_string(out, (size_t) r, ret, size);
}

/* 1: the image still has its name, whatever the trash contains; 0: it hasn't. */
static int is_living(RbdStore *s, const char *name, const char *id)
{
        char known[IMAGE_ID_MAX];
        int r = image_id(s, name, known);

        return r < 0 ? (r == -ENOENT ? 0 : r) : strcmp(known, id) == 0;
}

/* Removes the entry that a failed or interrupted move may have left in the trash: the next move would reuse it. */
static int take_back(RbdStore *s, const char *name, const char *id)
{
        AUTO(image_closep) rbd_image_t image = NULL;
        int r = call_class(s, "rbd_trash", "trash_remove", id, NULL, 0);

        if (r == -ENOENT)
                r = 0;
        if (r >= 0)
                r = image_open(s, name, NULL, IMAGE_WRITE, &image, NULL);
        if (r >= 0)
                r = rbd_metadata_remove(image, MARK);
        return r == -ENOENT ? 0 : r;
}

static int set_mark(RbdStore *s, const char *name, const char *id, STORAGED_ERR)
{
        AUTO(image_closep) rbd_image_t image = NULL;
        char mark[MARK_MAX];
        int r = image_open(s, name, NULL, IMAGE_WRITE, &image, err);

        if (r < 0)
                return r;
        (void) snprintf(mark, sizeof(mark), "%s %s", s->cluster.host->node, id);
        r = rbd_metadata_set(image, MARK, mark);
        return r < 0 ? image_fail(s, r, "free", name, err) : 0;
}

static int check_free(RbdStore *s, const char *name, char id[static IMAGE_ID_MAX], STORAGED_ERR)
{
        AUTO(image_closep) rbd_image_t image = NULL;
        int r = image_open(s, name, NULL, IMAGE_READ, &image, err);

        if (r >= 0)
                r = image_check_unused(s, image, name, "free", err);
        if (r >= 0)
                r = image_check_childless(s, image, name, "free", err);
        if (r >= 0)
                r = image_check_groupless(s, image, name, "free", err);
        if (r < 0)
                return r;
        r = rbd_get_id(image, id, IMAGE_ID_MAX);
        return r < 0 ? image_fail(s, r, "open", name, err) : 0;
}

static int fail_after_move(const char *name, const struct storaged_error *why, STORAGED_ERR)
{
        return error_set(err, why->code,
                         "volume '%s' is removed, but its space is not free yet; `pvesm repair` tries again: %.400s",
                         name, why->text);
}

int trash_put(RbdStore *s, const char *name, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(closep) int claimed = -EBADF;
        char id[IMAGE_ID_MAX] = "";
        int r = check_free(s, name, id, err);

        if (r < 0)
                return r;
        claimed = claim(s, id);
        r = set_mark(s, name, id, err) ?: store_fault(s, "rbd.free.marked", err);
        if (r < 0)
                return r;
        r = rbd_trash_move(s->io, name, DEFERMENT_S);
        if (r < 0) {
                if (is_living(s, name, id) > 0)
                        (void) take_back(s, name, id); /* a remaining mark does no harm */
                return image_fail(s, r, "free", name, err);
        }
        r = store_fault(s, "rbd.free.in-trash", &why);
        if (r >= 0 && !image_is_large(s, id))
                r = empty_one(s, id, name, &why);
        return r < 0 ? fail_after_move(name, &why, err) : 0;
}

int rbdstore_free(void *self, STORAGED_VOL, STORAGED_ERR)
{
        RbdStore *s = self;

        STORE_WATCH(s, "free '%s'", vol->name);
        return store_open_patiently(s, err) ?: trash_put(s, vol->name, err);
}

/* --- interrupted removals */

/* Whether a removal by storaged put the image into the trash; `ret_node` gets the node that did. */
static bool find_remover(RbdStore *s, const rbd_trash_image_info_t *info, char ret_node[static MARK_MAX])
{
        const struct storaged_host *host = s->cluster.host;
        struct storaged_volname v = { .size = sizeof(v) };
        AUTO(image_closep) rbd_image_t image = NULL;
        char mark[MARK_MAX] = "", *id = mark;
        size_t n = sizeof(mark) - 1;

        if (info->deferment_end_time - info->deletion_time != DEFERMENT_S ||
            (!str_skip(info->name, TEMPORARY) && host->parse_volname(host->handle, info->name, &v, NULL) < 0))
                return false;
        if (rbd_open_by_id_read_only(s->io, info->id, &image, NULL) < 0 || rbd_metadata_get(image, MARK, mark, &n) < 0)
                return false;
        (void) snprintf(ret_node, MARK_MAX, "%s", strsep(&id, " "));
        return id && strcmp(id, info->id) == 0;
}

/*
 * An image loses its name in two steps: after the first it can't be opened by name, but the pool's directory still
 * lists it.
 */
static int finish_move(RbdStore *s, const rbd_trash_image_info_t *info)
{
        char known[IMAGE_ID_MAX];
        int r = call_class(s, "rbd_directory", "dir_get_id", info->name, known, sizeof(known));

        if (r == -ENOENT || (r >= 0 && strcmp(known, info->id) != 0))
                return 0;
        return r < 0 ? r : rbd_trash_move(s->io, info->name, DEFERMENT_S);
}

enum { REMOVAL_E_UNDONE = 1, REMOVAL_E_LEFT };

/* It is undone if the image had not lost its name yet, and left to another worker that has begun, or to `purge`. */
static int finish_removal(RbdStore *s, const rbd_trash_image_info_t *info, bool only_small, STORAGED_ERR)
{
        AUTO(closep) int claimed = claim(s, info->id);
        int r;

        if (claimed == -EAGAIN)
                return REMOVAL_E_LEFT;
        r = is_living(s, info->name, info->id);
        if (r > 0) {
                r = take_back(s, info->name, info->id);
                return r < 0 ? image_fail(s, r, "undo the interrupted removal of", info->name, err) : REMOVAL_E_UNDONE;
        }
        if (r == 0)
                r = finish_move(s, info);
        if (r < 0)
                return image_fail(s, r, "free", info->name, err);
        return only_small && image_is_large(s, info->id) ? REMOVAL_E_LEFT : empty_one(s, info->id, info->name, err);
}

typedef struct Report {
        storaged_finding_fn fn;
        void *userdata;
        struct storaged_error *err;
        const char *freed; /* for `purge`: the image whose removal it follows */
} Report;

typedef int (*RemovalFn)(RbdStore *s, const rbd_trash_image_info_t *info, const char *node, const Report *to);

/* Calls `fn` for each image that this node, or any node, has left in the trash, until it returns other than 0. */
static int each_removal(RbdStore *s, bool of_any_node, RemovalFn fn, const Report *to)
{
        AUTO(freep) rbd_trash_image_info_t *entries = NULL;
        size_t n = 0;
        int r = image_list_trash(s->io, &entries, &n);

        if (r < 0)
                return ceph_fail(&s->cluster, r, to->err, "list the trash of pool '%s'", s->pool);
        for (size_t i = 0; r == 0 && i < n; i++) {
                char node[MARK_MAX];

                if (find_remover(s, &entries[i], node) && (of_any_node || strcmp(node, s->cluster.host->node) == 0)) {
                        ceph_watch_again(&s->cluster.watch);
                        r = fn(s, &entries[i], node, to);
                }
        }
        rbd_trash_list_cleanup(entries, n);
        return r;
}

/* A failure must not keep the storage inactive; the health check reports what is left. */
static int clean_one(RbdStore *s, const rbd_trash_image_info_t *info, const char *node, const Report *to)
{
        const struct storaged_host *host = s->cluster.host;
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = finish_removal(s, info, !to->freed, &why);

        (void) node;
        if (str_eq(to->freed, info->name) || r == -ECANCELED)
                return r < 0 ? fail_after_move(info->name, &why, to->err) : 0;
        if (r < 0)
                host->log(host->handle, STORAGED_LOG_WARNING, "%s", why.text);
        else if (r == REMOVAL_E_UNDONE)
                host->log(host->handle, STORAGED_LOG_WARNING,
                          "the removal of '%s' was interrupted before it lost any data: keeping the volume",
                          info->name);
        else if (r == 0)
                host->log(host->handle, STORAGED_LOG_INFO, "finished the interrupted removal of '%s'", info->name);
        return 0;
}

int trash_clean(RbdStore *s, STORAGED_ERR)
{
        return each_removal(s, false, clean_one, &(Report) { .err = err });
}

int rbdstore_purge(RbdStore *s, const struct storaged_config *args, STORAGED_ERR)
{
        const Report to = { .err = err, .freed = basename(storaged_config_get(args, "volume")) };

        CEPH_WATCH(&s->cluster.watch, CEPH_LONG_MS, "delete the data of '%s'", to.freed);
        ceph_cluster_set_streaming(&s->cluster);
        return store_open(s, err) ?: each_removal(s, false, clean_one, &to);
}

/* --- health and repair */

static int report_one(RbdStore *s, const rbd_trash_image_info_t *info, const char *node, const Report *to)
{
        char summary[768], action[512];
        const struct storaged_finding f = { .size = sizeof(f),
                                            .code = CODE_UNFINISHED,
                                            .severity = "warning",
                                            .summary = summary,
                                            .action = action,
                                            .is_repairable = strcmp(node, s->cluster.host->node) == 0 };

        (void) snprintf(
                summary, sizeof(summary),
                "node %s has not finished removing '%s': it is in the trash of pool '%s' (id %s) and still uses space",
                node, info->name, s->pool, info->id);
        (void) snprintf(action, sizeof(action), "unless that task is still running, run `pvesm repair %s` on node %s",
                        s->cluster.storage, node);
        return to->fn(to->userdata, &f);
}

int rbdstore_health(void *self, storaged_finding_fn fn, void *userdata, STORAGED_ERR)
{
        RbdStore *s = self;
        int r;

        STORE_WATCH(s, "list the trash of pool '%s'", s->pool);
        s->cluster.is_stale = true; /* a connection keeps its caps, but a guest that starts gets the present ones */
        r = store_open(s, err);
        if (r >= 0)
                r = ceph_cluster_check_monhost(&s->cluster, fn, userdata);
        if (r == 0)
                r = store_report_read_only(s, s->pool, fn, userdata);
        if (r == 0 && s->data_pool)
                r = store_report_read_only(s, s->data_pool, fn, userdata);
        if (r == 0)
                r = ceph_fence_report(&s->cluster, fn, userdata);
        if (r == 0)
                r = receive_report(s, fn, userdata, err);
        return r != 0 ? r : each_removal(s, true, report_one, &(Report) { fn, userdata, err });
}

static int repair_one(RbdStore *s, const rbd_trash_image_info_t *info, const char *node, const Report *to)
{
        char summary[512];
        const struct storaged_finding f = {
                .size = sizeof(f), .code = CODE_UNFINISHED, .severity = "info", .summary = summary
        };
        int r = finish_removal(s, info, false, to->err);

        (void) node;
        if (r < 0 || r == REMOVAL_E_LEFT)
                return r < 0 ? r : 0;
        (void) snprintf(summary, sizeof(summary), "%s the interrupted removal of '%s'", r > 0 ? "undid" : "finished",
                        info->name);
        return to->fn(to->userdata, &f);
}

int rbdstore_repair(void *self, const char *code, bool dry_run, storaged_finding_fn fn, void *userdata, STORAGED_ERR)
{
        RbdStore *s = self;
        int r;

        STORE_WATCH(s, "finish removals in pool '%s'", s->pool);
        if (strcmp(code, CODE_UNFINISHED) != 0)
                return error_set_param(
                        err, -EOPNOTSUPP, "code",
                        "type rbd has no repair for '%.64s'; for Ceph's own checks use `pvesm ceph repair`", code);
        r = store_open(s, err);
        return r < 0 ? r : each_removal(s, false, dry_run ? report_one : repair_one, &(Report) { fn, userdata, err });
}
