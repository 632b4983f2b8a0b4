/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Snapshots as a chain of files (snapshot-as-volume-chain). The image is always the newest file, and the only one that
 * is written. Each snap-<name>-<file> is the state at that snapshot and the backing file of the next newer one; only
 * the backing file names record the order.
 *
 * A change either creates a temporary and renames it, or merges data from one file into its neighbour with qemu-img,
 * and then renames or removes one. Until the merge is complete, qemu-img leaves the source untouched. So after a crash
 * the old chain is valid, or the operation can be repeated. leftovers.c undoes a snapshot that was interrupted between
 * its two steps.
 */
#include "common-file/chain.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "common-file/chain-access.h"
#include "common-file/chain-bitmaps.h"
#include "common-file/graph.h"
#include "common-file/image-cache.h"
#include "common-file/layout.h"
#include "common-file/store.h"

void chain_deinit(Chain *c)
{
        free(c->links);
        c->links = NULL;
        c->n = 0;
}

static int snap_file(STORAGED_VOL, const char *snap, char ret[static TREE_NAME_MAX], struct storaged_error *err)
{
        int n = snprintf(ret, TREE_NAME_MAX, "snap-%s-%s", snap, vol->name);

        if (n < 0 || n >= TREE_NAME_MAX)
                return error_set_param(
                        err, -ENAMETOOLONG, "snapshot",
                        MSG(SNAPSHOT_NAME_TOO_LONG_VOLUME, "snapshot name \"%.64s\" is too long for volume \"%s\""),
                        snap, vol->volname);
        return 0;
}

int chain_path(FileStore *fs, STORAGED_VOL, const char *snap, char ret[static TREE_PATH_MAX],
               struct storaged_error *err)
{
        char file[TREE_NAME_MAX];
        int r = snap_file(vol, snap, file, err);

        return r < 0 ? r : layout_image_path(fs, vol->vmid, file, ret, err);
}

int chain_reach(FileStore *fs, STORAGED_VOL, const char *snap, char ret[static TREE_PATH_MAX],
                struct storaged_error *err)
{
        return chain_path(fs, vol, snap, ret, err) ?: store_check_spelling(fs, fs->data, ret, "snapshot", snap, err);
}

bool chain_snap_name(STORAGED_VOL, const char *file, char ret[static TREE_NAME_MAX])
{
        size_t n = strlen(file), n_vol = strlen(vol->name);

        if (strncmp(file, "snap-", 5) != 0 || n <= n_vol + 6 || n >= TREE_NAME_MAX || strchr(file, '/') ||
            strcmp(file + n - n_vol, vol->name) != 0 || file[n - n_vol - 1] != '-')
                return false;
        memcpy(ret, file + 5, n - n_vol - 6);
        ret[n - n_vol - 6] = '\0';
        return true;
}

const char *chain_backing(const FileStore *fs, uint32_t vmid, const ImageInfo *info)
{
        const char *slash = strrchr(info->backing, '/');
        char rel[TREE_PATH_MAX], path[TREE_PATH_MAX];

        if (!slash || !layout_is_snapshot_file(slash + 1) || layout_image_path(fs, vmid, slash + 1, rel, NULL) < 0 ||
            store_absolute(fs, rel, path, NULL) < 0)
                return info->backing;
        return strcmp(path, info->backing) == 0 ? slash + 1 : info->backing;
}

int chain_read(FileStore *fs, STORAGED_VOL, Chain *ret, struct storaged_error *err)
{
        return chain_read_from(fs, fs->control, vol, ret, err);
}

int chain_read_from(FileStore *fs, Tree *tree, STORAGED_VOL, Chain *ret, struct storaged_error *err)
{
        AUTO(chain_deinit) Chain c = { 0 };
        char rel[TREE_PATH_MAX], file[TREE_NAME_MAX];
        ImageInfo info;
        int r = layout_path(fs, vol, rel, err);

        if (r == 0)
                r = image_read(tree, rel, STORAGED_FORMAT_QCOW2, &info);
        if (r < 0)
                return store_fail_volume(fs, err, r, "read", vol, rel);
        c.bytes = info.bytes;
        c.n_internal = info.n_snapshots;
        c.has_bitmaps = info.has_bitmaps;
        c.is_encrypted = info.is_encrypted;
        c.has_data_file = info.has_data_file;
        c.links = calloc(CHAIN_MAX, sizeof(*c.links));
        if (!c.links)
                return -ENOMEM;
        while (c.n < CHAIN_MAX && chain_snap_name(vol, chain_backing(fs, vol->vmid, &info), c.links[c.n].snap)) {
                ChainLink *link = &c.links[c.n];
                TreeAttr attr;

                (void) snprintf(file, sizeof(file), "%.*s", TREE_NAME_MAX - 1, chain_backing(fs, vol->vmid, &info));
                memcpy(link->file, file, sizeof(file));
                r = layout_image_path(fs, vol->vmid, file, rel, err);
                if (r == 0)
                        r = tree->ops->stat(tree, rel, &attr);
                if (r == 0)
                        r = image_read(tree, rel, STORAGED_FORMAT_QCOW2, &info);
                if (r == -ENOENT || r == -EBADMSG) {
                        c.is_broken = true;
                        break;
                }
                if (r < 0)
                        return store_fail(fs, err, r, "read", rel);
                link->bytes = info.bytes;
                link->ctime_ns = attr.ctime_ns;
                c.used_bytes += attr.used_bytes;
                c.has_old_bitmaps |= info.has_bitmaps;
                c.has_inner |= info.n_snapshots > 0;
                c.is_encrypted |= info.is_encrypted;
                c.has_data_file |= info.has_data_file;
                c.n++;
        }
        *ret = c;
        c.links = NULL;
        return 0;
}

/* An empty file says that the snapshot is being deleted. Its name is no longer than that of the snapshot's file. */
static int deleting_path(FileStore *fs, STORAGED_VOL, const char *snap, char ret[static TREE_PATH_MAX])
{
        char file[TREE_NAME_MAX];
        int n = snprintf(file, sizeof(file), ".del-%s-%s", snap, vol->name);

        return n < 0 || n >= TREE_NAME_MAX ? -ENAMETOOLONG : layout_image_path(fs, vol->vmid, file, ret, NULL);
}

bool chain_is_deleting(FileStore *fs, STORAGED_VOL, const char *snap)
{
        char rel[TREE_PATH_MAX];
        TreeAttr attr;

        return deleting_path(fs, vol, snap, rel) == 0 && fs->control->ops->stat(fs->control, rel, &attr) == 0;
}

int chain_need_content(FileStore *fs, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        if (!chain_is_deleting(fs, vol, snap))
                return 0;
        return error_set_param(
                err, -EBUSY, "snapshot",
                "volume %s:%s: " MSG(
                        DELETION_SNAPSHOT_HAS_BEGUN,
                        "the deletion of snapshot \"%s\" has begun, so it has lost its content; delete it again"),
                fs->storage, vol->volname, snap);
}

static int note_deleting(FileStore *fs, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        char rel[TREE_PATH_MAX] = "", tmp[TREE_PATH_MAX];
        int r = deleting_path(fs, vol, snap, rel) ?: store_tmp_name(fs, rel, tmp, NULL);

        r = r ?: tree_write_file(fs->data, rel, tmp, "", 0, STORE_FILE_MODE);
        return r < 0 ? store_fail(fs, err, r, "write", rel) : 0;
}

void chain_forget_deleting(FileStore *fs, STORAGED_VOL, const char *snap)
{
        char rel[TREE_PATH_MAX];

        if (deleting_path(fs, vol, snap, rel) == 0)
                (void) fs->control->ops->unlink(fs->control, rel); /* usually there is none */
}

/* Creates a temporary: an overlay on `backing`, a name in the same directory that needn't exist yet. */
static int make_overlay(FileStore *fs, const char *rel, const char *backing, uint64_t bytes, StoreTmp *tmp,
                        struct storaged_error *err)
{
        char path[TREE_PATH_MAX], size[24];
        int r = store_tmp_name(fs, rel, tmp->rel, err);

        if (r < 0)
                return r;
        r = store_absolute(fs, tmp->rel, path, err);
        if (r < 0)
                return r;
        (void) snprintf(size, sizeof(size), "%llu", (unsigned long long) bytes);
        tmp->tree = fs->data;
        r = store_qemu_img(fs,
                           (const char *const[]) { "qemu-img", "create", "-q", "-u", "-f", "qcow2", "-b", backing, "-F",
                                                   "qcow2", "-o", "extended_l2=on,cluster_size=128k", path, size,
                                                   NULL },
                           "create the overlay of", rel, err);
        return r < 0 ? r : store_inherit_access(fs, rel, tmp->rel, err);
}

int chain_refuse_broken(STORAGED_VOL, const Chain *c, struct storaged_error *err)
{
        if (!c->is_broken)
                return 0;
        return error_set(err, -EIO,
                         "volume \"%s\": " MSG(SNAPSHOT_FILE_MISSING_DAMAGED,
                                               "the snapshot file %s is missing or damaged; restore it first"),
                         vol->volname, c->links[c->n].file);
}

/*
 * Removes the second name, unless it is now the only one: if a server's reply was lost, the rename may have succeeded
 * although it seems to have failed.
 */
static void undo_link(FileStore *fs, const char *rel, const char *snap_rel, const char *tmp_rel)
{
        const TreeOps *ops = fs->data->ops;
        TreeAttr image, snap, tmp;

        if (ops->stat(fs->data, tmp_rel, &tmp) == 0 && ops->stat(fs->data, rel, &image) == 0 &&
            ops->stat(fs->data, snap_rel, &snap) == 0 && snap.n_links >= 2 && snap.inode == image.inode &&
            tmp.inode != image.inode)
                (void) ops->unlink(fs->data, snap_rel); /* else the next activation removes it */
}

/* Replaces nothing. After a crash in between, store_restore_leftover() takes the second step. */
static int swap_by_renames(FileStore *fs, const char *rel, const char *snap_rel, StoreTmp *tmp, STORAGED_ERR)
{
        Tree *t = fs->data;
        int r = t->ops->rename(t, rel, snap_rel, TREE_NO_REPLACE);

        if (r < 0)
                return store_fail(fs, err, r, "create the snapshot file", snap_rel);
        r = store_fault(fs, "replace.aside", NULL) ?: t->ops->rename(t, tmp->rel, rel, TREE_NO_REPLACE);
        if (r < 0 && t->ops->rename(t, snap_rel, rel, TREE_NO_REPLACE) < 0)
                return error_set(
                        err, r,
                        "%s storage \"%s\": " MSG(SNAPSHOT_HAS_FAILED,
                                                  "the snapshot has failed (%s): if %s is missing, rename %s to it"),
                        fs->kind->type, fs->storage, strerror(-r), rel, snap_rel);
        if (r < 0)
                return store_fail(fs, err, r, "put the overlay in place of", rel);
        tmp->tree = NULL;
        return store_fault(fs, "snapshot.done", err);
}

static int add_overlay(FileStore *fs, STORAGED_VOL, const Chain *c, const char *snap, struct storaged_error *err)
{
        AUTO(store_tmp_dropp) StoreTmp tmp = { 0 };
        char rel[TREE_PATH_MAX], snap_rel[TREE_PATH_MAX], file[TREE_NAME_MAX];
        int r = chain_refuse_broken(vol, c, err);

        if (r == 0)
                r = layout_path(fs, vol, rel, err);
        if (r == 0)
                r = snap_file(vol, snap, file, err);
        if (r == 0)
                r = layout_image_path(fs, vol->vmid, file, snap_rel, err);
        if (r < 0)
                return r;
        if (c->n >= CHAIN_NEW_MAX)
                return error_set(err, -EMLINK,
                                 MSG(VOLUME_HAS_SNAPSHOTS_LIMIT,
                                     "volume \"%s\" has %zu snapshots, which is the limit; delete some"),
                                 vol->volname, c->n);
        chain_forget_deleting(fs, vol, snap); /* of an earlier snapshot of that name */
        r = make_overlay(fs, rel, file, c->bytes, &tmp, err);
        if (r == 0) /* bitmaps that are only in snapshots were left there by an earlier release */
                r = c->has_bitmaps ? file_copy_bitmaps(fs, vol, rel, tmp.rel, err)
                                   : chain_drop_bitmaps(fs, vol, c, err);
        if (r == 0)
                r = store_fault(fs, "snapshot.created", err);
        if (r == 0)
                r = store_may_commit(fs, err);
        if (r < 0)
                return r;
        if (fs->kind->loses_open_targets)
                return swap_by_renames(fs, rel, snap_rel, &tmp, err);
        r = fs->data->ops->link(fs->data, rel, snap_rel);
        if (r < 0)
                return store_fail(fs, err, r, "create the snapshot file", snap_rel);
        r = store_fault(fs, "snapshot.linked", err);
        if (r == 0) {
                r = store_replace(fs, tmp.rel, rel);
                if (r < 0)
                        (void) store_fail(fs, err, r, "put the overlay in place of", rel);
        }
        if (r < 0) {
                undo_link(fs, rel, snap_rel, tmp.rel);
                return r;
        }
        tmp.tree = NULL;
        return store_fault(fs, "snapshot.done", err);
}

int chain_snapshot(FileStore *fs, STORAGED_VOL, const Chain *c, const char *snap, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        char rel[TREE_PATH_MAX];
        int r = add_overlay(fs, vol, c, snap, err);

        /*
         * The overlay has all that the bitmaps had, and libvirt can't delete a checkpoint from a read-only layer. But
         * if older layers have parts of them, libvirt needs them in each layer in between.
         */
        if (r == 0 && c->has_bitmaps && !c->has_old_bitmaps && chain_path(fs, vol, snap, rel, &ignored) == 0)
                (void) file_drop_bitmaps(fs, vol, rel, BITMAPS_ALL, &ignored);
        if (r == 0)
                chain_protect_snapshots(fs, vol);
        return r;
}

/* Index of the snapshot in the chain, or -ENOENT. */
static int find_link(STORAGED_VOL, const Chain *c, const char *snap, size_t *ret, struct storaged_error *err)
{
        for (size_t i = 0; i < c->n; i++)
                if (strcmp(c->links[i].snap, snap) == 0) {
                        *ret = i;
                        return 0;
                }
        return error_set_param(err, -ENOENT, "snapshot",
                               MSG(PLUGIN_VOLUME_HAS_NO_SNAPSHOT, "volume \"%s\" has no snapshot \"%s\""), vol->volname,
                               snap);
}

int chain_rollback(FileStore *fs, STORAGED_VOL, const Chain *c, const char *snap, bool is_dry_run,
                   struct storaged_error *err)
{
        AUTO(store_tmp_dropp) StoreTmp tmp = { 0 };
        char rel[TREE_PATH_MAX], blockers[256] = "";
        size_t at = 0, used = 0;
        int r = chain_refuse_broken(vol, c, err);

        if (r == 0)
                r = find_link(vol, c, snap, &at, err) ?: chain_need_content(fs, vol, snap, err);
        if (r == 0)
                r = layout_path(fs, vol, rel, err);
        if (r < 0)
                return r;
        for (size_t i = 0; i < at && used < sizeof(blockers); i++)
                used += (size_t) snprintf(blockers + used, sizeof(blockers) - used, "%s%s", i ? ", " : "",
                                          c->links[i].snap);
        if (at > 0)
                return error_set(err, -EBUSY,
                                 MSG(CAN_ONLY_ROLLED_BACK_NEWEST,
                                     "volume \"%s\": can only be rolled back to its newest "
                                     "snapshot; to roll back to \"%s\", first delete: %s"),
                                 vol->volname, snap, blockers);
        r = make_overlay(fs, rel, c->links[0].file, c->links[0].bytes, &tmp, err);
        if (r < 0 || is_dry_run)
                return r;
        r = store_fault(fs, "rollback.created", err);
        if (r == 0)
                r = store_may_commit(fs, err);
        if (r == 0)
                r = chain_drop_bitmaps(fs, vol, c, err);
        if (r < 0)
                return r;
        r = store_replace(fs, tmp.rel, rel);
        if (r < 0)
                return store_fail(fs, err, r, "put the new overlay in place of", rel);
        tmp.tree = NULL;
        if (c->has_bitmaps || c->has_old_bitmaps)
                file_warn_of_lost_bitmaps(fs, vol, "rollback");
        return store_fault(fs, "rollback.done", err);
}

/* Lets the host release the storage's lock meanwhile. After an error it may not be held. */
static int run_merge(FileStore *fs, const char *const argv[], const char *action, const char *rel,
                     struct storaged_error *err)
{
        const struct storaged_host *host = fs->host;
        int r = host->lock(host->handle, false, err);

        if (r == 0)
                r = store_qemu_img(fs, argv, action, rel, err);
        return r == 0 ? host->lock(host->handle, true, err) : r;
}

/* Deletes the oldest snapshot: commits the changes of the next newer file to it, then renames it to that file. */
static int merge_oldest(FileStore *fs, STORAGED_VOL, const char *snap_rel, const char *child_rel,
                        struct storaged_error *err)
{
        char base[TREE_PATH_MAX], child[TREE_PATH_MAX];
        int r = store_absolute(fs, snap_rel, base, err);

        if (r == 0)
                r = store_absolute(fs, child_rel, child, err);
        if (r == 0)
                r = store_may_commit(fs, err);
        if (r == 0)
                r = file_drop_bitmaps(fs, vol, snap_rel, BITMAPS_BROKEN, err);
        if (r == 0)
                r = run_merge(fs,
                              (const char *const[]) { "qemu-img", "commit", "-p", "-d", "-f", "qcow2", "-b", base,
                                                      child, NULL },
                              "merge into its snapshot", child_rel, err);
        if (r == 0)
                r = file_copy_bitmaps(fs, vol, child_rel, snap_rel, err);
        if (r == 0)
                r = store_fault(fs, "delete-snapshot.merged", err);
        if (r == 0) /* again: the merge may have taken hours */
                r = store_may_commit(fs, err);
        if (r < 0)
                return r;
        (void) store_inherit_access(fs, child_rel, snap_rel,
                                    NULL); /* otherwise it has the rights that the disk once had */
        r = store_replace(fs, snap_rel, child_rel);
        return r < 0 ? store_fail(fs, err, r, "replace", child_rel) : 0;
}

/*
 * Deletes any other snapshot: copies its data into the next newer file, whose backing file becomes the next older one.
 */
static int merge_upwards(FileStore *fs, const char *snap_rel, const char *child_rel, const char *parent,
                         struct storaged_error *err)
{
        AUTO(store_tmp_dropp) StoreTmp intent = { 0 };
        char child[TREE_PATH_MAX];
        int r = store_absolute(fs, child_rel, child, err);

        /*
         * A second name marks the file for deletion; after a crash chain_finish_deletion() removes the file if it is
         * unused.
         */
        if (r == 0)
                r = store_tmp_name(fs, snap_rel, intent.rel, err);
        if (r == 0) {
                r = fs->data->ops->link(fs->data, snap_rel, intent.rel);
                if (r < 0)
                        return store_fail(fs, err, r, "mark for deletion", snap_rel);
                intent.tree = fs->data;
        }
        if (r == 0)
                r = store_may_commit(fs, err);
        if (r == 0)
                r = run_merge(fs,
                              (const char *const[]) { "qemu-img", "rebase", "-p", "-f", "qcow2", "-b", parent, "-F",
                                                      "qcow2", child, NULL },
                              "rebase", child_rel, err);
        if (r == 0)
                r = store_fault(fs, "delete-snapshot.merged", err);
        if (r == 0) /* again: the merge may have taken hours */
                r = store_may_commit(fs, err);
        if (r < 0)
                return r;
        r = fs->data->ops->unlink(fs->data, snap_rel);
        return r < 0 && r != -ENOENT ? store_fail(fs, err, r, "remove", snap_rel) : 0;
}

typedef struct Use {
        FileStore *fs;
        uint32_t vmid;
        const char *file; /* is it the backing file of another? */
        bool is_used;
} Use;

static int check_use(void *userdata, const char *name, const TreeAttr *attr)
{
        Use *u = userdata;
        char rel[TREE_PATH_MAX];
        ImageInfo info;
        int r;

        if (attr->type != TREE_FILE || layout_image_path(u->fs, u->vmid, name, rel, NULL) < 0)
                return 0;
        r = image_read(u->fs->control, rel, STORAGED_FORMAT_QCOW2, &info);
        if (r < 0)
                return r == -EBADMSG || r == -ENOENT || layout_image_format(name) == STORAGED_FORMAT_RAW ? 0 : r;
        u->is_used = strstr(info.backing, u->file);
        return u->is_used;
}

typedef struct Twin {
        uint64_t inode;
        char name[TREE_NAME_MAX];
} Twin;

static int find_twin(void *userdata, const char *name, const TreeAttr *attr)
{
        Twin *twin = userdata;

        if (attr->inode != twin->inode || !layout_is_snapshot_file(name) || strlen(name) >= sizeof(twin->name))
                return 0;
        (void) snprintf(twin->name, sizeof(twin->name), "%s", name);
        return 1;
}

void chain_finish_deletion(FileStore *fs, const char *intent_rel)
{
        const char *slash = strrchr(intent_rel, '/');
        char dir[TREE_PATH_MAX], rel[TREE_PATH_MAX + TREE_NAME_MAX];
        Twin twin = { 0 };
        Use use = { .fs = fs, .file = twin.name };
        TreeAttr attr;

        if (!slash || fs->control->ops->stat(fs->control, intent_rel, &attr) < 0 || attr.type != TREE_FILE ||
            attr.n_links != 2)
                return;
        twin.inode = attr.inode;
        (void) snprintf(dir, sizeof(dir), "%.*s", (int) (slash - intent_rel), intent_rel);
        slash = strrchr(dir, '/');
        if (sscanf(slash ? slash + 1 : dir, "%" SCNu32, &use.vmid) != 1 ||
            fs->control->ops->list(fs->control, dir, 0, find_twin, &twin) != 1 ||
            fs->control->ops->list(fs->control, dir, 0, check_use, &use) != 0 || use.is_used)
                return; /* in use, or unknown: keep it */
        (void) snprintf(rel, sizeof(rel), "%s/%s", dir, twin.name);
        if (fs->control->ops->unlink(fs->control, rel) == 0)
                fs->host->log(fs->host->handle, STORAGED_LOG_INFO, "storage %s: finished deleting the snapshot %s",
                              fs->storage, rel);
        (void) snprintf(rel, sizeof(rel), "%s/.del-%s", dir, twin.name + strlen("snap-"));
        (void) fs->control->ops->unlink(fs->control, rel);
}

int chain_remove_orphan(FileStore *fs, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        char file[TREE_NAME_MAX], rel[TREE_PATH_MAX], dir[TREE_PATH_MAX];
        Use use = { .fs = fs, .vmid = vol->vmid, .file = file };
        TreeAttr attr;
        int r = snap_file(vol, snap, file, err);

        if (r == 0)
                r = chain_reach(fs, vol, snap, rel, err);
        if (r == 0)
                r = layout_image_path(fs, vol->vmid, NULL, dir, err);
        if (r < 0)
                return r;
        if (fs->control->ops->stat(fs->control, rel, &attr) < 0)
                return error_set_param(err, -ENOENT, "snapshot",
                                       MSG(PLUGIN_VOLUME_HAS_NO_SNAPSHOT, "volume \"%s\" has no snapshot \"%s\""),
                                       vol->volname, snap);
        r = fs->control->ops->list(fs->control, dir, 0, check_use, &use);
        if (r < 0)
                return store_fail(fs, err, r, "read all images in", dir);
        if (use.is_used)
                return error_set_param(err, -ENOENT, "snapshot",
                                       MSG(VOLUME_HAS_NO_SNAPSHOT_BELONGS,
                                           "volume \"%s\" has no snapshot \"%s\": %s belongs to another volume"),
                                       vol->volname, snap, file);
        r = store_may_commit(fs, err);
        if (r < 0)
                return r;
        r = fs->data->ops->unlink(fs->data, rel);
        return r < 0 ? store_fail(fs, err, r, "remove", rel) : 0;
}

int chain_delete(FileStore *fs, STORAGED_VOL, const Chain *c, const char *snap, bool is_dry_run,
                 struct storaged_error *err)
{
        char rel[TREE_PATH_MAX], child_rel[TREE_PATH_MAX];
        size_t at = 0;
        int r = chain_refuse_broken(vol, c, err);

        if (r < 0)
                return r;
        if (find_link(vol, c, snap, &at, NULL) < 0)
                return is_dry_run ? 0 : chain_remove_orphan(fs, vol, snap, err);
        r = layout_image_path(fs, vol->vmid, c->links[at].file, rel, err);
        if (r == 0)
                r = at == 0 ? layout_path(fs, vol, child_rel, err)
                            : layout_image_path(fs, vol->vmid, c->links[at - 1].file, child_rel, err);
        if (r == 0)
                r = graph_check_headers(fs, vol, child_rel, err);
        if (r < 0 || is_dry_run)
                return r;
        r = store_may_commit(fs, err) ?: note_deleting(fs, vol, snap, err);
        if (r < 0)
                return r;
        chain_allow_writing(fs, child_rel); /* `qemu-img commit` opens its source for writing, too */
        if (at + 1 == c->n) {
                chain_allow_writing(fs, rel);
                r = merge_oldest(fs, vol, rel, child_rel, err);
        } else {
                r = merge_upwards(fs, rel, child_rel, c->links[at + 1].file, err);
        }
        if (r == 0)
                chain_protect_snapshots(fs, vol);
        if (r == 0 || at + 1 < c->n) /* a merge upwards leaves the snapshot as it was */
                chain_forget_deleting(fs, vol, snap);
        return r < 0 ? r : store_fault(fs, "delete-snapshot.done", err);
}
