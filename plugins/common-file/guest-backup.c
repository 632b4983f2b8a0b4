/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-file/guest-backup.h"

#include <errno.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common-file/layout.h"
#include "common-file/store.h"
#include "wire/backup-name.h"
#include "wire/json-rows.h"

typedef struct Search {
        const char *manifest;
        StrList files;  /* the backup's files, except for the manifest and those named after it, such as its notes */
        StrList layers; /* those that the backup has written. The worker removes them once no backup needs them */
} Search;

static void search_deinit(Search *s)
{
        strlist_deinit(&s->files);
        strlist_deinit(&s->layers);
}

bool guest_backup_is_volume(STORAGED_VOL)
{
        return str_eq(vol->format, GUEST_BACKUP_FORMAT);
}

static int collect_file(void *search, const char *name, const TreeAttr *attr)
{
        Search *s = search;
        char prefix[GUEST_BACKUP_LAYER_SIZE];

        (void) attr;
        guest_backup_name_layer(s->manifest, "", prefix);
        if (str_skip(name, prefix))
                strlist_append(&s->layers, name);
        if (guest_backup_has_file(s->manifest, name) && !str_skip(name, s->manifest))
                strlist_append(&s->files, name);
        return 0;
}

/* Adds the files that the manifest names. Returns false if it can't be understood. */
static bool read_manifest(FileStore *fs, const char *rel, Search *s)
{
        const int stem = (int) strcspn(s->manifest, ".");
        AUTO(freep) char *text = NULL;
        AUTO_JSON *manifest = NULL;
        size_t len = 0;

        if (tree_read_file(fs->control, rel, MANIFEST_SIZE_MAX, &text, &len) < 0 ||
            json_parse(text, len, &manifest) < 0)
                return false;
        if (json_get_uint(manifest, "version", UINT64_MAX) > MANIFEST_VERSION || !json_get(manifest, "files"))
                return false;
        JSON_EACH (disk, json_get(manifest, "disks")) {
                const char *slot = json_get_string(disk, "slot") ?: "/";
                AUTO(freep) char *name = xasprintf("%.*s.%s.qcow2", stem, s->manifest, slot);
                char layer[GUEST_BACKUP_LAYER_SIZE];

                strlist_append(&s->files, name);
                guest_backup_name_layer(s->manifest, slot, layer);
                if (json_get(disk, "layers"))
                        strlist_append(&s->layers, layer);
        }
        JSON_EACH (file, json_get(manifest, "files")) {
                AUTO(freep) char *name = xasprintf("%.*s.%s", stem, s->manifest, json_get_string(file, "kind") ?: "/");

                strlist_append(&s->files, name);
        }
        VEC_EACH (name, &s->files)
                if (strchr(*name, '/'))
                        return false;
        return true;
}

/* The manifest is asked first, because a directory with many backups takes long to list. */
static int find_files(FileStore *fs, const char *rel, Search *s, STORAGED_ERR)
{
        const char *dir = layout_dir(fs, STORAGED_CONTENT_BACKUP);

        if (read_manifest(fs, rel, s))
                return 0;
        search_deinit(s);
        const int r = fs->control->ops->list(fs->control, dir, TREE_NAMES_ONLY, collect_file, s);
        return r < 0 ? store_fail(fs, err, r, "list", dir) : 0;
}

int guest_backup_measure(FileStore *fs, STORAGED_VOL, const char *rel, TreeAttr *sum, STORAGED_ERR)
{
        AUTO(search_deinit) Search search = { vol->name };

        TRY(find_files(fs, rel, &search, err));
        VEC_EACH (name, &search.layers)
                strlist_append(&search.files, *name);
        VEC_EACH (name, &search.files) {
                AUTO(freep) char *file = xasprintf("%s/%s", layout_dir(fs, STORAGED_CONTENT_BACKUP), *name);
                TreeAttr attr;

                if (fs->control->ops->stat(fs->control, file, &attr) < 0)
                        continue;
                sum->bytes += attr.bytes;
                sum->used_bytes += attr.used_bytes;
        }
        return 0;
}

static int remove_file(FileStore *fs, const char *rel, STORAGED_ERR)
{
        int r = fs->control->ops->unlink(fs->control, rel);

        return r < 0 && r != -ENOENT ? store_fail(fs, err, r, "remove", rel) : 0;
}

/*
 * The manifest goes last, so that no file is left without a volume. It is marked as damaged first, so that the backup
 * does not look complete meanwhile.
 */
int guest_backup_remove(FileStore *fs, STORAGED_VOL, const char *rel, STORAGED_ERR)
{
        const char *dir = layout_dir(fs, STORAGED_CONTENT_BACKUP);
        AUTO(freep) char *mark = xasprintf("%s" GUEST_BACKUP_DAMAGED, rel);
        AUTO(search_deinit) Search search = { vol->name };

        TRY(find_files(fs, rel, &search, err));
        /* A storage that is too full even for an empty file must still let its backups go. */
        (void) fs->control->ops->create(fs->control, mark, 0, STORE_FILE_MODE);
        VEC_EACH (name, &search.files) {
                AUTO(freep) char *file = xasprintf("%s/%s", dir, *name);

                TRY(remove_file(fs, file, err));
                TRY(store_fault(fs, "free.backup-file", err));
        }
        TRY(remove_file(fs, rel, err));
        return remove_file(fs, mark, err);
}

int guest_backup_refuse_transfer(STORAGED_VOL, STORAGED_ERR)
{
        if (!guest_backup_is_volume(vol))
                return 0;
        return error_set(
                err, -EOPNOTSUPP,
                MSG(GUEST_BACKUP_IS_SEVERAL_FILES, "backup \"%s\" consists of several files: use `pvesm move`"),
                vol->volname);
}
