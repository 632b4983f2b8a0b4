/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Removals that move an image to the trash, and then delete it. A full pool allows that, but no rename. Releases up to
 * 0.4.0 removed all images in this way.
 *
 * Administrators use the trash, too, and an image that is marked for removal may still be in use, if the move was
 * interrupted or someone has restored it. So we only delete what a removal on this node has certainly put there: its
 * metadata contains the node's name and the image's own id (clones get a copy of their parent's metadata), and its
 * deferment time is one that nobody else uses.
 */
#include <endian.h>
#include <errno.h>
#include <stdlib.h>

#include "rbd/header.h"
#include "rbd/removal.h"

#define MARK "storaged.freed" /* metadata of an image: `NODE ID`, with the node that frees it */
#define DEFERMENT_S 3         /* only our entries have this value; `rbd trash mv` uses 0 or a number of days */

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

static int set_mark(RbdStore *s, const Removal *removal)
{
        AUTO(image_closep) rbd_image_t image = NULL;
        char mark[REMOVAL_NODE_MAX];
        int r = image_open(s, removal->name, NULL, IMAGE_WRITE, &image, NULL);

        (void) snprintf(mark, sizeof(mark), "%s %s", removal->node, removal->id);
        if (r < 0)
                return r;
        return rbd_metadata_set(image, MARK, mark);
}

int trash_put(RbdStore *s, const Removal *removal)
{
        int r = set_mark(s, removal);

        if (r < 0)
                return r;
        r = rbd_trash_move(s->io, removal->name, DEFERMENT_S);
        if (r < 0 && is_living(s, removal->name, removal->id) == 1)
                (void) take_back(s, removal->name, removal->id); /* or the next cleanup does it */
        return r;
}

bool trash_find_remover(RbdStore *s, const rbd_trash_image_info_t *info, char ret_node[static REMOVAL_NODE_MAX])
{
        const struct storaged_host *host = s->cluster.host;
        struct storaged_volname v = { .size = sizeof(v) };
        AUTO(image_closep) rbd_image_t image = NULL;
        char mark[REMOVAL_NODE_MAX] = "", *id = mark;
        size_t n = sizeof(mark) - 1;

        if (info->deferment_end_time - info->deletion_time != DEFERMENT_S ||
            (!str_skip(info->name, TEMPORARY) && host->parse_volname(host->handle, info->name, &v, NULL) < 0))
                return false;
        if (rbd_open_by_id_read_only(s->io, info->id, &image, NULL) < 0 || rbd_metadata_get(image, MARK, mark, &n) < 0)
                return false;
        (void) snprintf(ret_node, REMOVAL_NODE_MAX, "%s", strsep(&id, " "));
        return id && strcmp(id, info->id) == 0;
}

/*
 * An image loses its name in two steps: after the first it can't be opened by name, but the pool's directory still
 * lists it.
 */
static int finish_move(RbdStore *s, const Removal *removal)
{
        char known[IMAGE_ID_MAX];
        int r = call_class(s, "rbd_directory", "dir_get_id", removal->name, known, sizeof(known));

        if (r == -ENOENT || (r >= 0 && strcmp(known, removal->id) != 0))
                return 0;
        if (r < 0)
                return r;
        return rbd_trash_move(s->io, removal->name, DEFERMENT_S);
}

int trash_reconcile_move(RbdStore *s, const Removal *removal, STORAGED_ERR)
{
        int r = is_living(s, removal->name, removal->id);

        if (r > 0) {
                r = take_back(s, removal->name, removal->id);
                if (r < 0)
                        return image_fail(s, r, "undo the interrupted removal of", removal->name, err);
                return REMOVAL_E_UNDONE;
        }
        if (r == 0)
                r = finish_move(s, removal);
        return r < 0 ? image_fail(s, r, "free", removal->name, err) : 0;
}
