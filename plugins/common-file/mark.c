/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Marks prove that nodes reach the same directory: one node writes a file with a random name into the storage's root,
 * the others look for it. Paths, addresses and exports may differ between nodes. If a check is killed, its mark stays
 * (a hidden file of 32 bytes), until any node activates the storage a day later.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "common-file/store.h"

#define MARK_PREFIX ".storaged-mark-"
#define MARK_OLD_NS (INT64_C(24) * 60 * 60 * 1000000000)
#define MARK_MODE 0644u

/* The random name is proof enough. An NFS server that has just restarted would not let us read the file. */
static int mark_look(FileStore *fs, const char *rel, const char *name, uint32_t *ret, struct storaged_error *err)
{
        TreeAttr attr;
        int r = fs->control->ops->stat(fs->control, rel, &attr);

        if (r < 0 && r != -ENOENT)
                return store_fail(fs, err, r, "read", rel);
        *ret = r >= 0 && attr.type == TREE_FILE && attr.bytes == strlen(name) ? STORAGED_MARK_LOOK
                                                                              : STORAGED_MARK_MISSING;
        return 0;
}

/* Writes or removes it. */
static int mark_change(Tree *tree, const char *name, bool is_written)
{
        char rel[64];
        int r;

        (void) snprintf(rel, sizeof(rel), MARK_PREFIX "%.32s", name);
        r = is_written ? tree->ops->write(tree, rel, name, strlen(name), MARK_MODE) : tree->ops->unlink(tree, rel);
        return r == (is_written ? -EEXIST : -ENOENT) ? 0 : r;
}

int filestore_mark(FileStore *fs, const struct storaged_identify_spec *spec, uint32_t *ret, struct storaged_error *err)
{
        bool is_written = spec->mark == STORAGED_MARK_WRITE;
        char rel[64];
        int r;

        if (spec->mark == STORAGED_MARK_NONE) {
                *ret = STORAGED_MARK_NONE;
                return 0;
        }
        (void) snprintf(rel, sizeof(rel), MARK_PREFIX "%.32s", spec->name);
        if (spec->mark == STORAGED_MARK_LOOK)
                return mark_look(fs, rel, spec->name, ret, err);
        r = mark_change(fs->control, spec->name, is_written);
        if (r < 0)
                return store_fail(fs, err, r, is_written ? "write" : "remove", rel);
        *ret = spec->mark;
        return 0;
}

int filestore_try(FileStore *fs, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                  uint32_t *ret_mark, STORAGED_ERR)
{
        TreeSpace space = { 0 };
        int r = 0, removed = 0;
        char rel[64];

        if (spec->mark == STORAGED_MARK_LOOK)
                return filestore_mark(fs, spec, ret_mark, err);
        if (spec->mark != STORAGED_MARK_REMOVE)
                r = mark_change(fs->data, spec->name, true);
        (void) snprintf(rel, sizeof(rel), MARK_PREFIX "%.32s", spec->name);
        if (r >= 0 && spec->mark == STORAGED_MARK_NONE)
                store_try_guest_user(fs, rel, ret);
        if (spec->mark != STORAGED_MARK_WRITE || r < 0)
                removed = mark_change(fs->data, spec->name, false);
        if (r < 0)
                return error_set(err, r, PUBLIC_MSG(NOT_WRITABLE, "can't write a file there: %s", reason),
                                 strerror(-r));
        if (removed < 0)
                return error_set(err, removed,
                                 MSG(CANNOT_REMOVE_FILE, "can't remove the file " MARK_PREFIX "%s there: %s"),
                                 spec->name, strerror(-removed));
        r = fs->control->ops->space(fs->control, &space);
        if (r < 0)
                return store_fail(fs, err, r, "get the free space of", "");
        ret->has_written = true;
        ret->total_bytes = space.total_bytes;
        ret->avail_bytes = space.avail_bytes;
        *ret_mark = spec->mark;
        return 0;
}

static int sweep_mark(void *userdata, const char *name, const TreeAttr *attr)
{
        FileStore *fs = userdata;
        struct timespec now;

        if (strncmp(name, MARK_PREFIX, strlen(MARK_PREFIX)) != 0 || !attr || attr->type != TREE_FILE)
                return 0;
        (void) clock_gettime(CLOCK_REALTIME, &now);
        /* another node may have removed it already */
        if ((int64_t) now.tv_sec * 1000000000 - attr->mtime_ns > MARK_OLD_NS)
                (void) fs->control->ops->unlink(fs->control, name);
        return 0;
}

void store_remove_old_marks(FileStore *fs)
{
        (void) fs->control->ops->list(fs->control, "", 0, sweep_mark, fs); /* remaining marks do no harm */
}
