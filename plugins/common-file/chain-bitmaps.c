/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-file/chain-bitmaps.h"

#include "base/try.h"
#include "common-file/chain-access.h"
#include "common-file/graph.h"
#include "common-file/image-cache.h"
#include "common-file/layout.h"
#include "common-file/store.h"

#define DIR_OF(fs) (&(ImageDir) { (fs)->host, (fs)->kind->type, (fs)->storage, (fs)->path })

/* Sets *ret to the image's name for qemu-img. *ret stays NULL if the image has no bitmaps. */
static int open_if_tracked(FileStore *fs, STORAGED_VOL, const char *rel, char **ret, struct storaged_error *err)
{
        ImageInfo info;
        int r = image_read(fs->data, rel, STORAGED_FORMAT_QCOW2, &info);

        if (r < 0)
                return store_fail(fs, err, r, "read", rel);
        return info.has_bitmaps ? graph_open_file(fs, vol, rel, STORAGED_FORMAT_QCOW2, ret, err) : 0;
}

int file_drop_bitmaps(FileStore *fs, STORAGED_VOL, const char *rel, enum bitmaps_choice which,
                      struct storaged_error *err)
{
        AUTO(freep) char *image = NULL;
        int r = TRY(open_if_tracked(fs, vol, rel, &image, err));

        return !image ? r : bitmaps_drop(DIR_OF(fs), image, which, rel, err);
}

int file_copy_bitmaps(FileStore *fs, STORAGED_VOL, const char *from_rel, const char *to_rel, struct storaged_error *err)
{
        AUTO(freep) char *from = NULL, *to = NULL;
        int r = TRY(open_if_tracked(fs, vol, from_rel, &from, err));

        if (!from)
                return r;
        TRY(graph_open_file(fs, vol, to_rel, STORAGED_FORMAT_QCOW2, &to, err));
        return bitmaps_copy(DIR_OF(fs), from, to, from_rel, err);
}

int chain_drop_bitmaps(FileStore *fs, STORAGED_VOL, const Chain *c, struct storaged_error *err)
{
        char rel[TREE_PATH_MAX];

        for (size_t i = 0; c->has_old_bitmaps && i < c->n; i++) {
                TRY(layout_image_path(fs, vol->vmid, c->links[i].file, rel, err));
                chain_allow_writing(fs, rel); /* until the next activation */
                TRY(file_drop_bitmaps(fs, vol, rel, BITMAPS_ALL, err));
        }
        return 0;
}

void file_warn_of_lost_bitmaps(FileStore *fs, STORAGED_VOL, const char *action)
{
        bitmaps_warn_of_end(DIR_OF(fs), vol->volname, action);
}
