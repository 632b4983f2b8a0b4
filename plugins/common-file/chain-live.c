/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes the snapshot chain of a running guest on a file storage, in the steps that chain-step.c describes. Each step
 * is a single rename or unlink.
 *
 * After a snapshot is renamed, its child's header has the old name until QEMU rewrites it. The file .<file>.renamed
 * records both names. If QEMU never rewrites the header, chain_reconcile_rename() uses that file to do so once the
 * guest has stopped.
 */
#include <errno.h>
#include <string.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common-file/chain-access.h"
#include "common-file/chain.h"
#include "common-file/holders.h"
#include "common/chain-step.h"
#include "common-file/image-cache.h"
#include "common-file/layout.h"
#include "common/open-files.h"
#include "common-file/store.h"

static int image_path(FileStore *fs, STORAGED_VOL, const char *name, char ret[static TREE_PATH_MAX],
                      struct storaged_error *err)
{
        return chain_is_top(name) ? layout_path(fs, vol, ret, err) : chain_reach(fs, vol, name, ret, err);
}

/* --- scanning the images of a chain */

typedef struct ChainScan {
        FileStore *fs;
        STORAGED_VOL;
        OpenFiles open;
        LiveChain *chain;
        struct storaged_error *err;
        int result;
} ChainScan;

/* Adds a file to the chain if it belongs to the volume. Returns 1 to stop the listing, with the error in s->result. */
static int scan_file(void *userdata, const char *file, const TreeAttr *attr)
{
        ChainScan *s = userdata;
        LiveImage image = { .name = STORAGED_CHAIN_TOP };
        char rel[TREE_PATH_MAX], path[TREE_PATH_MAX];
        ImageInfo info;
        int r;

        if (attr->type != TREE_FILE || (strcmp(file, s->vol->name) != 0 && !chain_snap_name(s->vol, file, image.name)))
                return 0;
        if (s->chain->n > CHAIN_MAX)
                return -EMLINK;
        r = layout_image_path(s->fs, s->vol->vmid, file, rel, s->err);
        if (r == 0)
                r = store_absolute(s->fs, rel, path, s->err);
        if (r == 0)
                r = open_files_query(&s->open, path, s->err);
        if (r < 0) {
                s->result = r;
                return 1;
        }
        image.holder = (enum HolderState) r;
        r = image_read(s->fs->data, rel, STORAGED_FORMAT_QCOW2, &info);
        if (r < 0) {
                s->result = store_fail(s->fs, s->err, r, "read the header of", rel);
                return 1;
        }
        image.bytes = info.bytes;
        (void) chain_snap_name(s->vol, chain_backing(s->fs, s->vol->vmid, &info), image.on);
        s->chain->images[s->chain->n++] = image;
        return 0;
}

static int scan_chain(FileStore *fs, STORAGED_VOL, LiveChain **ret, struct storaged_error *err)
{
        AUTO(freep) LiveChain *c = xcalloc(1, sizeof(*c));
        ChainScan s = { .fs = fs, .vol = vol, .chain = c, .err = err };
        char dir[TREE_PATH_MAX];
        int r;

        TRY(layout_image_path(fs, vol->vmid, NULL, dir, err));
        TRY(open_files_read(&s.open, err));
        c->volume = vol->volname;
        r = fs->data->ops->list(fs->data, dir, 0, scan_file, &s);
        open_files_deinit(&s.open);
        if (r != 0)
                return r > 0 ? s.result : store_fail_volume(fs, err, r, "list the images of", vol, dir);
        *ret = TAKE(c);
        return 0;
}

/* --- recording a snapshot's rename, so that its child's header can be corrected later */

static int note_path(FileStore *fs, STORAGED_VOL, char ret[static TREE_PATH_MAX])
{
        char file[TREE_NAME_MAX];
        int n = snprintf(file, sizeof(file), ".%s.renamed", vol->name);

        return n < 0 || n >= TREE_NAME_MAX ? -ENAMETOOLONG : layout_image_path(fs, vol->vmid, file, ret, NULL);
}

static int note_write(FileStore *fs, STORAGED_VOL, const char *from, const char *to, struct storaged_error *err)
{
        char rel[TREE_PATH_MAX] = "", tmp[TREE_PATH_MAX], text[2 * TREE_NAME_MAX];
        int r = note_path(fs, vol, rel);

        (void) snprintf(text, sizeof(text), "%s %s\n", from, to);
        if (r == 0)
                r = store_tmp_name(fs, rel, tmp, NULL);
        if (r == 0)
                r = tree_write_file(fs->data, rel, tmp, text, strlen(text), STORE_FILE_MODE);
        return r < 0 ? store_fail(fs, err, r, "write", rel) : 0;
}

void chain_forget_rename(FileStore *fs, STORAGED_VOL)
{
        char rel[TREE_PATH_MAX];

        if (note_path(fs, vol, rel) == 0)
                (void) fs->control->ops->unlink(fs->control, rel); /* usually there is no such file */
}

/* Makes the snapshot `snap` the backing file of `child`. Only the header changes, as the data is the same. */
static int set_backing(FileStore *fs, STORAGED_VOL, const char *child, const char *snap, struct storaged_error *err)
{
        char rel[TREE_PATH_MAX], path[TREE_PATH_MAX], snap_rel[TREE_PATH_MAX];

        TRY(image_path(fs, vol, child, rel, err));
        TRY(store_absolute(fs, rel, path, err));
        TRY(chain_path(fs, vol, snap, snap_rel, err));
        TRY(store_may_commit(fs, err));
        chain_allow_writing(fs, rel);
        return store_qemu_img(fs,
                              (const char *const[]) { "qemu-img", "rebase", "-u", "-f", "qcow2", "-b",
                                                      strrchr(snap_rel, '/') + 1, "-F", "qcow2", path, NULL },
                              "set the backing file of", rel, err);
}

int chain_reconcile_rename(FileStore *fs, STORAGED_VOL, struct storaged_error *err)
{
        AUTO(freep) LiveChain *c = NULL;
        AUTO(freep) char *from = NULL;
        char rel[TREE_PATH_MAX], *to;
        bool was_renamed;
        size_t n;

        if (note_path(fs, vol, rel) < 0 || tree_read_file(fs->control, rel, 2 * TREE_NAME_MAX, &from, &n) < 0)
                return 0;
        from[strcspn(from, "\n")] = '\0';
        to = strchr(from, ' ');
        if (to)
                *to++ = '\0';
        TRY(scan_chain(fs, vol, &c, err));
        was_renamed = to && chain_find_image(c, to) && !chain_find_image(c, from);
        for (size_t i = 0; was_renamed && i < c->n; i++) {
                if (!from[0] || strcmp(c->images[i].on, from) != 0)
                        continue;
                if (c->images[i].holder != HOLDER_NONE)
                        return 0; /* Leave the header of an open image alone, because QEMU may still rewrite it. */
                TRY(set_backing(fs, vol, c->images[i].name, to, err));
        }
        chain_forget_rename(fs, vol);
        return 0;
}

/* --- adding, renaming and removing the images of a chain */

static int add_overlay(FileStore *fs, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        AUTO(chain_deinit) Chain c = { 0 };

        TRY(chain_read(fs, vol, &c, err));
        if (c.n == 0 && c.n_internal > 0)
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(VOLUME_SNAPSHOTS_INSIDE_IMAGE,
                            "volume \"%s\" has snapshots inside its image; delete them before starting a chain"),
                        vol->volname);
        return chain_snapshot(fs, vol, &c, snap, err);
}

/* Renames an image of the chain, and replaces the image `to` if it exists. */
static int rename_image(FileStore *fs, STORAGED_VOL, const char *from, const char *to, struct storaged_error *err)
{
        char from_rel[TREE_PATH_MAX], to_rel[TREE_PATH_MAX];
        int r;

        TRY(image_path(fs, vol, from, from_rel, err));
        TRY(image_path(fs, vol, to, to_rel, err));
        if (chain_is_top(to))
                chain_allow_writing(fs, from_rel);
        else
                TRY(note_write(fs, vol, from, to, err));
        TRY(store_fault(fs, "chain.renaming", err));
        TRY(store_may_commit(fs, err));
        r = store_replace(fs, from_rel, to_rel);
        return r < 0 ? store_fail(fs, err, r, "rename", from_rel) : 0;
}

static int take_step(FileStore *fs, STORAGED_VOL, const LiveChain *c, const struct storaged_chain_spec *spec,
                     struct storaged_error *err)
{
        if (spec->step == STORAGED_CHAIN_ADD)
                return add_overlay(fs, vol, spec->image, err);
        if (spec->step == STORAGED_CHAIN_RENAME)
                return rename_image(fs, vol, spec->image, spec->target, err);
        if (spec->step == STORAGED_CHAIN_RESIZE)
                return 0; /* nothing to resize, because a file grows as it is written */
        if (chain_is_top(spec->image))
                return rename_image(fs, vol, chain_find_image(c, spec->image)->on, spec->image, err);
        return chain_remove_orphan(fs, vol, spec->image, err);
}

static int begin(FileStore *fs, STORAGED_VOL, struct storaged_error *err)
{
        char rel[TREE_PATH_MAX];

        if (!layout_is_image(vol) || strcmp(vol->format, "qcow2") != 0)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(VOLUME_HAS_NO_CHAIN, "volume \"%s\" has no chain: only qcow2 images do"),
                                 vol->volname);
        return store_reach_volume(fs, vol, FILESTORE_CONTROL | FILESTORE_DATA, rel, err);
}

static int need_chains(const FileStore *fs, struct storaged_error *err)
{
        if (fs->has_chain)
                return 0;
        return error_set(
                err, -EOPNOTSUPP,
                MSG(STORAGE_HAS_NO_CHAINS, "%s storage \"%s\" has no chains: it lacks snapshot-as-volume-chain"),
                fs->kind->type, fs->storage);
}

int filestore_step_chain(void *self, STORAGED_VOL, const struct storaged_chain_spec *spec, struct storaged_error *err)
{
        FileStore *fs = self;
        AUTO(freep) LiveChain *c = NULL;

        TRY(begin(fs, vol, err));
        if (vol->is_base)
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(VOLUME_TEMPLATE_CANNOT_CHANGED, "volume \"%s\" is a template and can't be changed"),
                        vol->volname);
        TRY(need_chains(fs, err));
        TRY(chain_reconcile_rename(fs, vol, err));
        TRY(scan_chain(fs, vol, &c, err));
        if (TRY(chain_step_judge(c, spec, err)) == CHAIN_STEP_E_DONE)
                return 0;
        TRY(store_fault(fs, "chain.before", err));
        TRY(take_step(fs, vol, c, spec, err));
        return store_fault(fs, "chain.done", err);
}

int filestore_list_chain(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, struct storaged_error *err)
{
        FileStore *fs = self;
        AUTO(chain_deinit) Chain c = { 0 };
        int r = 0;

        TRY(begin(fs, vol, err));
        /* Read through the mount: what QEMU wrote on this node may not have reached the server yet. */
        TRY(chain_read_from(fs, fs->data, vol, &c, err));
        TRY(chain_refuse_broken(vol, &c, err));
        if (c.n > 0) /* snapshots have paths only on a storage that uses volume chains */
                TRY(need_chains(fs, err));
        for (size_t i = 0; r == 0 && i <= c.n; i++)
                r = fn(userdata, &(struct storaged_snapshot) {
                                         .size = sizeof(struct storaged_snapshot),
                                         .name = i == 0 ? STORAGED_CHAIN_TOP : c.links[i - 1].snap,
                                         .parent = i < c.n ? c.links[i].snap : NULL,
                                         .bytes = i == 0 ? c.bytes : c.links[i - 1].bytes,
                                 });
        return r;
}
