/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds a volume's file, and refreshes this node's cached lookup of it. On a file server, a cached name may refer to a
 * different file than the one that the volume's lease and the safety checks assume.
 */
#include "base/try.h"
#include "common-file/layout.h"
#include "common-file/store.h"

/*
 * Looks a file up again on the server. If another node has taken a snapshot, the image that this node has cached is now
 * the snapshot's file.
 */
static int refresh(FileStore *fs, const char *rel, struct storaged_error *err)
{
        int r = tree_local_refresh(fs->data, rel);

        return r < 0 ? store_fail(fs, err, r, "look up", rel) : 0;
}

int store_check_spelling(FileStore *fs, Tree *tree, const char *rel, const char *kind, const char *name,
                         struct storaged_error *err)
{
        int r = tree_is_misspelled(tree, rel);

        if (r <= 0)
                return r < 0 ? store_fail(fs, err, r, "look up", rel) : 0;
        return error_set_param(err, -ENOENT, kind,
                               MSG(STORAGE_HAS, "%s storage \"%s\" has no %s \"%s\", but one that differs only in "
                                                "case, which its file system ignores: spell the name as it is listed"),
                               fs->kind->type, fs->storage, kind, name);
}

int store_reach_volume(FileStore *fs, STORAGED_VOL, unsigned planes, char ret[static TREE_PATH_MAX],
                       struct storaged_error *err)
{
        char base[TREE_PATH_MAX];
        bool uses_mount;

        TRY(store_reach(fs, planes, err));
        TRY(layout_path(fs, vol, ret, err));
        uses_mount = fs->data && (fs->data == fs->control || (planes & (FILESTORE_DATA | FILESTORE_CHANGE)));
        if (uses_mount && vol->basevmid) {
                TRY(layout_image_path(fs, vol->basevmid, vol->basename, base, err));
                TRY(refresh(fs, base, err));
        }
        if (uses_mount && layout_is_image(vol))
                TRY(refresh(fs, ret, err));
        return store_check_spelling(fs, uses_mount ? fs->data : fs->control, ret, "volume", vol->volname, err);
}
