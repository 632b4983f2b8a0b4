/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Cleans up after interrupted operations. Only temporaries of this node are removed: processes on other nodes may still
 * be using theirs.
 *
 * Taking a chain snapshot gives the image a second name (snap-…), then an overlay takes over its first. If it was
 * interrupted in between, both names lead to one inode; removing snap-… restores the state before.
 */
#include "common-file/store.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>

#include "common-file/chain.h"
#include "common-file/image-cache.h"
#include "common-file/layout.h"

typedef struct Sweep {
        FileStore *fs;
        const char *dir;
        LeftoverFn fn;
        void *userdata;
        bool is_images;
} Sweep;

static int sweep_dir(Sweep *s, const char *dir);
static int remove_leftover(void *userdata, const char *rel, bool is_ours);

static int sweep_entry(void *userdata, const char *name, const TreeAttr *attr)
{
        Sweep *s = userdata;
        char rel[TREE_PATH_MAX];
        bool is_ours;
        int n = snprintf(rel, sizeof(rel), "%s/%s", s->dir, name);

        (void) attr;
        if (n < 0 || (size_t) n >= sizeof(rel))
                return 0;
        if (s->is_images && layout_vmid(name)) {
                Sweep guest = *s;

                guest.is_images = false;
                return sweep_dir(&guest, rel);
        }
        if (s->fn == remove_leftover)
                store_expire_partial(s->fs, s->dir, name);
        return store_tmp_is_left(s->fs, name, &is_ours) ? s->fn(s->userdata, rel, is_ours) : 0;
}

static int sweep_dir(Sweep *s, const char *dir)
{
        int r;

        s->dir = dir;
        r = s->fs->control->ops->list(s->fs->control, dir, TREE_NAMES_ONLY, sweep_entry, s);
        if (r == -EACCES || r == -EPERM) /* with root_squash; we can't have left anything there */
                return 0;
        return r == -ENOENT || r == -ENOTDIR || r == -ELOOP || r == -EXDEV ? 0 : r;
}

int store_each_leftover(FileStore *fs, LeftoverFn fn, void *userdata)
{
        for (int i = 0; i < LAYOUT_N_CONTENTS; i++) {
                Sweep s = { .fs = fs, .fn = fn, .userdata = userdata };
                int r;

                s.is_images = layout_contents[i].content == STORAGED_CONTENT_IMAGES;
                r = sweep_dir(&s, fs->dirs[i]);
                if (r != 0)
                        return r;
        }
        return 0;
}

static int is_volume_with_inode(void *userdata, const char *name, const TreeAttr *attr)
{
        return attr->inode == *(uint64_t *) userdata && name[0] != '.' && !layout_is_snapshot_file(name);
}

/*
 * Undoes an interrupted chain snapshot: `rel` is its overlay, whose backing file is the second name of the image. Only
 * for our own temporaries: on shared storage another node may be taking a snapshot right now.
 */
static void undo_snapshot(FileStore *fs, const char *rel)
{
        char snap_rel[TREE_PATH_MAX], dir[TREE_PATH_MAX];
        ImageInfo info;
        TreeAttr attr;
        const char *slash = strrchr(rel, '/');
        int r = image_read(fs->control, rel, STORAGED_FORMAT_QCOW2, &info);

        if (r < 0 || !slash || !layout_is_snapshot_file(info.backing) || strchr(info.backing, '/'))
                return;
        r = snprintf(snap_rel, sizeof(snap_rel), "%.*s/%s", (int) (slash - rel), rel, info.backing);
        if (r < 0 || (size_t) r >= sizeof(snap_rel) || fs->control->ops->stat(fs->control, snap_rel, &attr) < 0 ||
            attr.type != TREE_FILE || attr.n_links < 2)
                return;
        /* The other name may be a .nfs file, if a guest had the image open: then this is the only lasting one. */
        (void) snprintf(dir, sizeof(dir), "%.*s", (int) (slash - rel), rel);
        if (fs->control->ops->list(fs->control, dir, 0, is_volume_with_inode, &attr.inode) != 1)
                return;
        r = fs->control->ops->unlink(fs->control, snap_rel);
        fs->host->log(fs->host->handle, r < 0 ? STORAGED_LOG_WARNING : STORAGED_LOG_INFO,
                      "storage %s: undo the unfinished snapshot %s: %s", fs->storage, snap_rel,
                      r < 0 ? strerror(-r) : "done");
}

static int remove_leftover(void *userdata, const char *rel, bool is_ours)
{
        FileStore *fs = userdata;
        int r;

        if (!is_ours || store_restore_leftover(fs, rel))
                return 0;
        undo_snapshot(fs, rel);
        chain_finish_deletion(fs, rel);
        r = fs->control->ops->unlink(fs->control, rel);
        if (r == -EISDIR || r == -EPERM)
                r = tree_remove_all(fs->control, rel, 64);
        if (r == 0)
                fs->n_leftovers++;
        fs->host->log(fs->host->handle, r < 0 ? STORAGED_LOG_WARNING : STORAGED_LOG_INFO,
                      "storage %s: remove %s, left by an interrupted operation: %s", fs->storage, rel,
                      r < 0 ? strerror(-r) : "done");
        return 0; /* a leftover must not prevent activation */
}

int store_remove_leftovers(FileStore *fs, struct storaged_error *err)
{
        int r;

        fs->n_leftovers = 0;
        r = store_each_leftover(fs, remove_leftover, fs);
        return r < 0 ? store_fail(fs, err, r, "clean up", "") : 0;
}
