/* SPDX-License-Identifier: GPL-2.0-or-later */
/* On a file server, a name may lead to another file than the one that leases and guards know by it. */
#include "common-file/layout.h"
#include "common-file/store.h"

/* Another node may have taken a snapshot: then the image that this node remembers is the snapshot's file. */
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
                               "%s storage \"%s\" has no %s \"%s\", but one that differs only in case, which its file "
                               "system ignores: spell the name as it is listed",
                               fs->kind->type, fs->storage, kind, name);
}

int store_reach_volume(FileStore *fs, STORAGED_VOL, unsigned planes, char ret[static TREE_PATH_MAX],
                       struct storaged_error *err)
{
        int r = store_reach(fs, planes, err) ?: layout_path(fs, vol, ret, err);
        bool uses_mount = fs->data && (fs->data == fs->control || (planes & (FILESTORE_DATA | FILESTORE_CHANGE)));
        char base[TREE_PATH_MAX];

        if (r == 0 && uses_mount && vol->basevmid)
                r = layout_image_path(fs, vol->basevmid, vol->basename, base, err) ?: refresh(fs, base, err);
        if (r == 0 && uses_mount && layout_is_image(vol))
                r = refresh(fs, ret, err);
        if (r != 0)
                return r;
        return store_check_spelling(fs, uses_mount ? fs->data : fs->control, ret, "volume", vol->volname, err);
}
