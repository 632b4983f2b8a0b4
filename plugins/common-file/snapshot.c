/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Snapshots of qcow2 images, either inside the image (qemu-img snapshot) or as a chain of files (chain.c). If an image
 * has snapshots, new ones are of the same kind; else snapshot-as-volume-chain decides. The list is read from the
 * image's own table, without starting a process.
 */
#include <errno.h>
#include <string.h>

#include "common-file/chain-bitmaps.h"
#include "common-file/chain.h"
#include "common-file/graph.h"
#include "common-file/holders.h"
#include "common-file/image-cache.h"
#include "common-file/layout.h"
#include "common-file/store.h"

#define SNAP_NAME_MAX 128

/* The name is used in file names and arguments: a letter or digit, then also - and _. */
static int check_name(const char *snap, struct storaged_error *err)
{
        size_t n = strspn(snap, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_");

        if (n == 0 || snap[n] || n > SNAP_NAME_MAX || snap[0] == '-' || snap[0] == '_')
                return error_set_param(err, -EINVAL, "snapshot",
                                       MSG(NOT_VALID_SNAPSHOT_NAME,
                                           "\"%.64s\" is not a valid snapshot name: use letters, digits, - "
                                           "and _, at most %d, with a letter or digit first"),
                                       snap, SNAP_NAME_MAX);
        return 0;
}

/* The beginning of all four operations. */
static int begin(FileStore *fs, STORAGED_VOL, const char *snap, unsigned planes, Chain *ret, struct storaged_error *err)
{
        char rel[TREE_PATH_MAX];
        int r;

        if (!layout_is_image(vol) || strcmp(vol->format, "qcow2") != 0)
                return error_set(
                        err, -EOPNOTSUPP,
                        "volume \"%s\": " MSG(VOLUMES_STORAGE_NOT_SUPPORT,
                                              "%s volumes on a %s storage don't support snapshots, qcow2 images do"),
                        vol->volname, vol->format, fs->kind->type);
        r = snap ? check_name(snap, err) : 0;
        if (r == 0)
                r = store_reach_volume(fs, vol, planes, rel, err);
        if (r == 0 && snap)
                r = chain_reconcile_rename(fs, vol, err);
        return r < 0 ? r : chain_read(fs, vol, ret, err);
}

static bool is_chain(const FileStore *fs, const Chain *c)
{
        return c->n > 0 || c->is_broken || (fs->has_chain && c->n_internal == 0);
}

typedef struct Search {
        const char *name;
        unsigned n_found;
        char id[IMAGE_SNAPSHOT_NAME_MAX];
} Search;

static int match_name(void *userdata, const ImageSnapshot *s)
{
        Search *search = userdata;

        if (strcmp(s->name, search->name) == 0 && search->n_found++ == 0)
                memcpy(search->id, s->id, sizeof(search->id));
        return 0;
}

typedef struct Reader {
        Tree *tree;
        TreeFile *file;
} Reader;

static ssize_t read_at(void *userdata, void *buf, size_t n, uint64_t offset)
{
        Reader *rd = userdata;

        return rd->tree->ops->pread(rd->tree, rd->file, buf, n, offset);
}

static int each_internal(FileStore *fs, STORAGED_VOL, ImageSnapshotFn fn, void *userdata, struct storaged_error *err)
{
        Reader rd = { .tree = fs->control };
        char rel[TREE_PATH_MAX];
        int r = layout_path(fs, vol, rel, err);

        if (r < 0)
                return r;
        r = rd.tree->ops->open(rd.tree, rel, &rd.file);
        if (r == 0) {
                r = image_qcow2_snapshots(read_at, &rd, fn, userdata);
                rd.tree->ops->close(rd.tree, rd.file);
        }
        if (r == -EBADMSG)
                return error_set(err, -EIO,
                                 "volume \"%s\": " MSG(SNAPSHOT_TABLE_DAMAGED,
                                                       "its snapshot table is damaged; run `qemu-img check`"),
                                 vol->volname);
        return r < 0 ? store_fail(fs, err, r, "read", rel) : r;
}

/*
 * Runs qemu-img snapshot -c, -a or -d. -a takes its argument for an id first, then for a name. So we pass the
 * id, because other tools may have created a snapshot called "1".
 * A dry run only shows that QEMU can open the image for writing.
 */
static int run_internal(FileStore *fs, STORAGED_VOL, const char *flag, const char *snap, bool is_dry_run,
                        struct storaged_error *err)
{
        const bool wanted = strcmp(flag, "-c") != 0;
        Search search = { .name = snap };
        AUTO(freep) char *file = NULL;
        char rel[TREE_PATH_MAX];
        int r = each_internal(fs, vol, match_name, &search, err);

        if (r < 0)
                return r;
        if ((search.n_found > 0) != wanted)
                return error_set_param(err, wanted ? -ENOENT : -EEXIST, "snapshot",
                                       "volume \"%s\" has %s snapshot \"%s\"", vol->volname,
                                       wanted ? "no" : "already a", snap);
        if (search.n_found > 1)
                return error_set_param(err, -EINVAL, "snapshot",
                                       MSG(VOLUME_HAS_SNAPSHOTS_CALLED,
                                           "volume \"%s\" has %u snapshots called \"%s\": stop its guest, then remove "
                                           "all but one with `qemu-img snapshot -d`, which deletes the oldest first"),
                                       vol->volname, search.n_found, snap);
        if (strcmp(flag, "-a") == 0) {
                if (!search.id[0])
                        return error_set(err, -EIO,
                                         "volume \"%s\": " MSG(SNAPSHOT_NO_VALID_ID, "snapshot \"%s\" has no valid id"),
                                         vol->volname, snap);
                snap = search.id;
        }
        r = layout_path(fs, vol, rel, err);
        if (r == 0)
                r = graph_open_file(fs, vol, rel, STORAGED_FORMAT_QCOW2, &file, err);
        if (r == 0)
                r = store_may_commit(fs, err);
        if (r < 0)
                return r;
        if (is_dry_run)
                return store_qemu_img(fs, (const char *const[]) { "qemu-io", "-c", "quit", file, NULL }, "write to",
                                      rel, err);
        return store_qemu_img(fs, (const char *const[]) { "qemu-img", "snapshot", "-q", flag, snap, file, NULL },
                              "change the snapshots of", rel, err);
}

static int refuse_busy(FileStore *fs, STORAGED_VOL, struct storaged_error *err)
{
        char rel[TREE_PATH_MAX];
        int r = layout_path(fs, vol, rel, err);

        return r < 0 ? r : holders_refuse_busy(fs, vol, rel, err);
}

int filestore_snapshot(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        FileStore *fs = self;
        AUTO(chain_deinit) Chain c = { 0 };
        int r = begin(fs, vol, snap, FILESTORE_CONTROL | FILESTORE_DATA, &c, err);

        if (r == 0)
                r = refuse_busy(fs, vol, err);
        if (r < 0)
                return r;
        if (vol->is_base)
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(VOLUME_TEMPLATE_CANNOT_SNAPSHOTS, "volume \"%s\" is a template and can't have snapshots"),
                        vol->volname);
        for (size_t i = 0; i < c.n; i++)
                if (strcmp(c.links[i].snap, snap) == 0)
                        return error_set_param(
                                err, -EEXIST, "snapshot",
                                MSG(PLUGIN_VOLUME_ALREADY_HAS_SNAPSHOT, "volume \"%s\" already has a snapshot \"%s\""),
                                vol->volname, snap);
        if (is_chain(fs, &c))
                return chain_snapshot(fs, vol, &c, snap, err);
        r = run_internal(fs, vol, "-c", snap, false, err);
        return r < 0 ? r : store_fault(fs, "snapshot.done", err);
}

static int roll_back(FileStore *fs, STORAGED_VOL, const char *snap, bool is_dry_run, struct storaged_error *err)
{
        AUTO(chain_deinit) Chain c = { 0 };
        int r = begin(fs, vol, snap, FILESTORE_CONTROL | FILESTORE_DATA, &c, err);

        if (r == 0)
                r = refuse_busy(fs, vol, err);
        if (r < 0)
                return r;
        if (is_chain(fs, &c))
                return chain_rollback(fs, vol, &c, snap, is_dry_run, err);
        if (c.has_bitmaps && !is_dry_run) { /* QEMU would refuse, as the next increment would miss the rollback */
                char rel[TREE_PATH_MAX];

                r = run_internal(fs, vol, "-a", snap, true, err) ?: layout_path(fs, vol, rel, err);
                r = r ?: file_drop_bitmaps(fs, vol, rel, BITMAPS_ALL, err);
                if (r < 0)
                        return r;
                file_warn_of_lost_bitmaps(fs, vol, "rollback");
        }
        r = run_internal(fs, vol, "-a", snap, is_dry_run, err);
        return r < 0 || is_dry_run ? r : store_fault(fs, "rollback.done", err);
}

int filestore_check_rollback(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        return roll_back(self, vol, snap, true, err);
}

int filestore_rollback(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        return roll_back(self, vol, snap, false, err);
}

static int delete_snapshot(FileStore *fs, STORAGED_VOL, const char *snap, bool is_dry_run, struct storaged_error *err)
{
        AUTO(chain_deinit) Chain c = { 0 };
        int r = begin(fs, vol, snap, FILESTORE_CONTROL | FILESTORE_DATA, &c, err);

        if (r == 0)
                r = refuse_busy(fs, vol, err);
        if (r < 0)
                return r;
        if (is_chain(fs, &c))
                return chain_delete(fs, vol, &c, snap, is_dry_run, err);
        r = run_internal(fs, vol, "-d", snap, is_dry_run, err);
        return r < 0 || is_dry_run ? r : store_fault(fs, "delete-snapshot.done", err);
}

int filestore_check_delete_snapshot(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        return delete_snapshot(self, vol, snap, true, err);
}

int filestore_delete_snapshot(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        return delete_snapshot(self, vol, snap, false, err);
}

typedef struct Giving {
        storaged_snapshot_fn fn;
        void *userdata;
        char parent[IMAGE_SNAPSHOT_NAME_MAX]; /* name of the previous one */
} Giving;

/* Internal snapshots are listed in the order they were taken; the parent of each is the previous one. */
static int give_internal(void *userdata, const ImageSnapshot *s)
{
        Giving *g = userdata;
        struct storaged_snapshot row = {
                .size = sizeof(row),
                .name = s->name,
                .parent = g->parent[0] ? g->parent : NULL,
                .ctime = s->ctime,
                .vm_state_bytes = s->vm_state_bytes,
        };
        int r = g->fn(g->userdata, &row);

        (void) snprintf(g->parent, sizeof(g->parent), "%s", s->name);
        return r;
}

int filestore_list_snapshots(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata,
                             struct storaged_error *err)
{
        FileStore *fs = self;
        AUTO(chain_deinit) Chain c = { 0 };
        Giving giving = { .fn = fn, .userdata = userdata };
        int r = begin(fs, vol, NULL, FILESTORE_CONTROL, &c, err);

        if (r < 0)
                return r;
        for (size_t i = c.n; r == 0 && i > 0; i--)
                r = fn(userdata, &(struct storaged_snapshot) {
                                         .size = sizeof(struct storaged_snapshot),
                                         .name = c.links[i - 1].snap,
                                         .parent = i < c.n ? c.links[i].snap : NULL,
                                         .ctime = c.links[i - 1].ctime_ns / 1000000000,
                                         .is_deleting = chain_is_deleting(fs, vol, c.links[i - 1].snap),
                                 });
        if (r != 0 || c.n > 0)
                return r;
        return each_internal(fs, vol, give_internal, &giving, err);
}
