/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Notes and protection of backups are files next to the archive: <archive>.notes contains the text, <archive>.protected
 * is empty. <archive without extension>.log is the log of the backup. Other volumes have none of them.
 */
#include "common-file/notes.h"

#include <errno.h>
#include <string.h>

#include "common-file/layout.h"
#include "common-file/store.h"
#include "wire/backup-name.h"

static int sidecar(const char *rel, const char *suffix, char ret[static TREE_PATH_MAX])
{
        int n = snprintf(ret, TREE_PATH_MAX, "%s%s", rel, suffix);

        return n < 0 || n >= TREE_PATH_MAX ? -ENAMETOOLONG : 0;
}

int notes_stat(FileStore *fs, const char *rel, const char *suffix, TreeAttr *ret)
{
        char path[TREE_PATH_MAX];
        int r = sidecar(rel, suffix, path);

        return r < 0 ? r : fs->control->ops->stat(fs->control, path, ret);
}

int notes_read(FileStore *fs, const char *rel, size_t max, char **ret)
{
        char path[TREE_PATH_MAX];
        int r = sidecar(rel, NOTES_SUFFIX, path);

        return r < 0 ? r : tree_read_file(fs->control, path, max, ret, NULL);
}

void notes_remove_sidecars(FileStore *fs, const char *rel)
{
        char path[TREE_PATH_MAX];

        if (sidecar(rel, NOTES_SUFFIX, path) == 0)
                (void) fs->control->ops->unlink(fs->control, path);
        if (backup_name_log(rel, path, sizeof(path)) == 0)
                (void) fs->control->ops->unlink(fs->control, path);
}

/* The path of an archive whose notes or protection are to be changed; fails if it doesn't exist. */
static int find_archive(FileStore *fs, STORAGED_VOL, const char *what, char rel[static TREE_PATH_MAX],
                        struct storaged_error *err)
{
        TreeAttr attr;
        int r = store_reach_volume(fs, vol, FILESTORE_CONTROL | FILESTORE_CHANGE, rel, err);

        if (r < 0)
                return r;
        if (vol->content != STORAGED_CONTENT_BACKUP)
                return error_set(err, -EOPNOTSUPP, "volume \"%s\": only backups can %s", vol->volname, what);
        r = fs->control->ops->stat(fs->control, rel, &attr);
        return r < 0 ? store_fail_volume(fs, err, r, "find", vol, rel) : 0;
}

int filestore_set_notes(void *self, STORAGED_VOL, const char *notes, struct storaged_error *err)
{
        FileStore *fs = self;
        char rel[TREE_PATH_MAX], path[TREE_PATH_MAX], tmp[TREE_PATH_MAX];
        int r = find_archive(fs, vol, "have notes", rel, err);

        if (r < 0)
                return r;
        if (strlen(notes) > NOTES_MAX)
                return error_set_param(err, -EINVAL, "notes", MSG(NOTES_LONGER_BYTES, "notes are longer than %u bytes"),
                                       NOTES_MAX);
        if (sidecar(rel, NOTES_SUFFIX, path) < 0)
                return store_fail(fs, err, -ENAMETOOLONG, "write the notes of", rel);
        if (!*notes) {
                r = fs->control->ops->unlink(fs->control, path);
                return r < 0 && r != -ENOENT ? store_fail(fs, err, r, "remove", path) : 0;
        }
        r = store_tmp_name(fs, path, tmp, err);
        if (r < 0)
                return r;
        r = tree_write_file(fs->control, path, tmp, notes, strlen(notes), 0644);
        return r < 0 ? store_fail(fs, err, r, "write", path) : 0;
}

int filestore_set_protected(void *self, STORAGED_VOL, bool is_protected, struct storaged_error *err)
{
        FileStore *fs = self;
        char rel[TREE_PATH_MAX], path[TREE_PATH_MAX];
        int r = find_archive(fs, vol, "be protected", rel, err);

        if (r < 0)
                return r;
        if (sidecar(rel, PROTECTED_SUFFIX, path) < 0)
                return store_fail(fs, err, -ENAMETOOLONG, "protect", rel);
        if (is_protected)
                r = fs->control->ops->create(fs->control, path, 0, 0644);
        else
                r = fs->control->ops->unlink(fs->control, path);
        if (r == (is_protected ? -EEXIST : -ENOENT))
                r = 0; /* already done */
        return r < 0 ? store_fail(fs, err, r, is_protected ? "write" : "remove", path) : 0;
}
