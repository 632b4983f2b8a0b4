/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The storage as a whole: its configuration, activation and status. Volumes are in rows.c (list, stat), alloc.c,
 * remove.c, clone.c, rename.c, snapshot.c with chain.c, export.c and import.c, upload.c, notes.c, holders.c. Invariant
 * of all of them: a file gets its final name only when it is complete. Until then it is a temporary, which the next
 * activation removes (leftovers.c).
 *
 * Fault points, in order; TYPE is the storage type, as in "dir.alloc.created":
 *   TYPE.alloc.created           the temporary has its size
 *   TYPE.alloc.linked            it has its name
 *   TYPE.free.before             nothing is done yet
 *   TYPE.free.unlinked           the file is gone, its directory is not
 *   TYPE.resize.before           nothing is done yet
 *   TYPE.resize.done             the file has its new size
 *   TYPE.clone.created           the overlay is a temporary
 *   TYPE.clone.linked            it has its name
 *   TYPE.template.renamed        it is called base-…, but not protected yet
 *   TYPE.replace.aside           on SMB: the old file has left its name, and the new one has not taken it
 *   TYPE.rename.done             it has its new name
 *   TYPE.snapshot.created        chain: the overlay is a temporary
 *   TYPE.snapshot.linked         chain: the image has both names
 *   TYPE.snapshot.done           the snapshot is taken
 *   TYPE.rollback.created        chain: the new overlay is a temporary
 *   TYPE.rollback.done           rolled back
 *   TYPE.delete-snapshot.merged  chain: the data is merged
 *   TYPE.delete-snapshot.done    the snapshot is gone
 *   TYPE.import.written          the temporary has all data
 *   TYPE.import.linked           it has its name
 *   TYPE.upload.written          the temporary has all data
 */
#include "common-file/filestore.h"

#include <errno.h>
#include <string.h>

#include "common-file/image-cache.h"
#include "common-file/layout.h"
#include "common-file/store.h"

/* clang-format off */
#define SNAPSHOT STORAGED_FEATURE_SNAPSHOT
#define COPY STORAGED_FEATURE_COPY
#define BASE (STORAGED_FEATURE_CLONE | COPY | STORAGED_FEATURE_SPARSEINIT)
#define DISK (STORAGED_FEATURE_TEMPLATE | COPY | STORAGED_FEATURE_SPARSEINIT | STORAGED_FEATURE_RENAME)
#define RESIZE STORAGED_FEATURE_RESIZE
/*        format   base   current                   snap             exports     with snapshots  running guest */
#define FILE_ROWS                                                                                               \
        { "qcow2", true,  BASE,                     SNAPSHOT | COPY, "raw+size", "qcow2+size",   "qemu" },      \
        { "raw",   true,  BASE,                     0,               "raw+size", "",             "storage" },   \
        { "vmdk",  true,  BASE,                     0,               "raw+size", "vmdk+size",    "storage" },   \
        { "qcow2", false, DISK | SNAPSHOT | RESIZE, SNAPSHOT | COPY, "raw+size", "qcow2+size",   "qemu" },      \
        { "raw",   false, DISK | RESIZE,            0,               "raw+size", "",             "storage" },   \
        { "vmdk",  false, DISK,                     0,               "raw+size", "vmdk+size",    "storage" },   \
        { "iso",   false, COPY | STORAGED_FEATURE_SPARSEINIT, 0,     "raw+size", "",             "storage" }
/* clang-format on */

const struct storaged_feature_row filestore_features[] = {
        FILE_ROWS,
        { "subvol", false, STORAGED_FEATURE_TEMPLATE | STORAGED_FEATURE_RENAME, 0, "tar+size", "", "storage" },
        { "subvol", true, 0, 0, "tar+size", "", "storage" },
        { NULL },
};

const struct storaged_feature_row filestore_features_no_subvol[] = {
        FILE_ROWS,
        { NULL },
};

static const char *const preallocations[] = {
        [PREALLOCATION_OFF] = "off",
        [PREALLOCATION_METADATA] = "metadata",
        [PREALLOCATION_FALLOC] = "falloc",
        [PREALLOCATION_FULL] = "full",
};

static int parse_preallocation(const char *value, uint32_t *ret, struct storaged_error *err)
{
        *ret = PREALLOCATION_METADATA;
        if (!value)
                return 0;
        for (uint32_t i = 0; i < sizeof(preallocations) / sizeof(preallocations[0]); i++)
                if (strcmp(preallocations[i], value) == 0) {
                        *ret = i;
                        return 0;
                }
        return error_set_param(
                err, -EINVAL, "preallocation",
                MSG(PREALLOCATION_USE_OFF_METADATA, "preallocation \"%s\": use off, metadata, falloc or full"), value);
}

/* On by default, unless the older property `mkdir` is off. */
static bool is_creating(const struct storaged_config *config, const char *key)
{
        const char *v = storaged_config_get(config, key), *mkdir = storaged_config_get(config, "mkdir");

        if (v && strcmp(v, "1") != 0)
                return false;
        return !mkdir || strcmp(mkdir, "1") == 0;
}

int filestore_init(FileStore *fs, const FileStoreKind *kind, const struct storaged_host *host,
                   const struct storaged_config *config, struct storaged_error *err)
{
        const char *path = storaged_config_get(config, "path");
        size_t n = path ? strlen(path) : 0;
        int r;

        fs->kind = kind;
        fs->host = host;
        if (n == 0 || path[0] != '/' || n >= TREE_PATH_MAX)
                return error_set_param(
                        err, -EINVAL, "path",
                        MSG(PATH_MUST_ABSOLUTE_SHORTER_BYTES, "path must be absolute and shorter than %d bytes"),
                        TREE_PATH_MAX);
        while (n > 1 && path[n - 1] == '/')
                n--;
        fs->path = strndup(path, n);
        fs->storage = strdup(config->storage);
        fs->cache = image_cache_new();
        if (!fs->path || !fs->storage || !fs->cache)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        r = layout_init(fs, config, err);
        if (r < 0)
                return r;
        r = parse_preallocation(storaged_config_get(config, "preallocation"), &fs->preallocation, err);
        if (r < 0)
                return r;
        fs->contents = layout_parse_contents(storaged_config_get(config, "content"));
        fs->has_chain = storaged_config_get_bool(config, "snapshot-as-volume-chain");
        fs->is_creating_subdirs = is_creating(config, "create-subdirs");
        fs->is_creating_base = is_creating(config, "create-base-path");
        r = store_tmp_init(fs);
        return r < 0 ? error_set(err, r, "cannot read /proc/self/stat: %s", strerror(-r)) : 0;
}

void filestore_deinit(FileStore *fs)
{
        if (fs->data != fs->control)
                fs->data = tree_free(fs->data);
        fs->control = tree_free(fs->control);
        fs->data = NULL;
        fs->cache = image_cache_free(fs->cache);
        for (size_t i = 0; i < sizeof(fs->dirs) / sizeof(fs->dirs[0]); i++) {
                free(fs->dirs[i]);
                fs->dirs[i] = NULL;
        }
        free(fs->path);
        free(fs->storage);
        fs->path = fs->storage = NULL;
}

void filestore_release_mount(FileStore *fs)
{
        if (fs->control == fs->data)
                fs->control = NULL;
        fs->data = tree_free(fs->data);
}

int filestore_take_mount(FileStore *fs, int id, struct storaged_error *err)
{
        int r;

        if (fs->data && fs->mount_id == id)
                return 0;
        filestore_release_mount(fs);
        r = tree_local_new(fs->path, &fs->data);
        if (r < 0)
                return error_set(err, r,
                                 "storage '%s': " MSG(CANNOT_OPEN_DIRECTORY_MOUNT,
                                                      "cannot open the directory '%s' of the mount: %s"),
                                 fs->storage, fs->path, strerror(-r));
        fs->mount_id = id;
        return 0;
}

int filestore_check_config(const struct storaged_config *config, struct storaged_error *err)
{
        char *dirs[LAYOUT_N_CONTENTS] = { NULL };
        uint32_t preallocation;
        int r = layout_parse_dirs(storaged_config_get(config, "content-dirs"), dirs, err);

        for (int i = 0; i < LAYOUT_N_CONTENTS; i++)
                free(dirs[i]);
        if (r < 0)
                return r;
        return parse_preallocation(storaged_config_get(config, "preallocation"), &preallocation, err);
}

/* Only the directories of configured contents matter. */
static bool is_dir_used(const FileStore *fs, int i)
{
        return fs->contents & layout_contents[i].content;
}

static int check_unique_dirs(FileStore *fs, struct storaged_error *err)
{
        TreeAttr attrs[LAYOUT_N_CONTENTS];
        bool is_there[LAYOUT_N_CONTENTS];

        for (int i = 0; i < LAYOUT_N_CONTENTS; i++) {
                is_there[i] = is_dir_used(fs, i) && fs->control->ops->stat(fs->control, fs->dirs[i], &attrs[i]) == 0;
                for (int k = 0; k < i; k++) {
                        bool same = is_dir_used(fs, i) && is_dir_used(fs, k) && strcmp(fs->dirs[i], fs->dirs[k]) == 0;

                        if (!same && !(is_there[i] && is_there[k] && attrs[i].inode == attrs[k].inode &&
                                       attrs[i].dev == attrs[k].dev))
                                continue;
                        return error_set_param(
                                err, -EINVAL, "content-dirs",
                                "%s storage \"%s\": " MSG(CONTENTS_USE_SAME_DIRECTORY,
                                                          "contents %s and %s use the same directory %s/%s; set a "
                                                          "different one for each with content-dirs"),
                                fs->kind->type, fs->storage, layout_contents[k].name, layout_contents[i].name, fs->path,
                                fs->dirs[i]);
                }
        }
        return 0;
}

int filestore_activate(FileStore *fs, struct storaged_error *err)
{
        TreeAttr attr;
        int r = fs->control->ops->stat(fs->control, "", &attr);

        if (r < 0)
                return store_fail(fs, err, r, "read", "");
        if (attr.type != TREE_DIR)
                return store_fail(fs, err, -ENOTDIR, "use", "");
        r = check_unique_dirs(fs, err);
        if (r < 0)
                return r;
        for (int i = 0; fs->is_creating_subdirs && i < LAYOUT_N_CONTENTS; i++) {
                if (!is_dir_used(fs, i))
                        continue;
                r = tree_mkdir_p(fs->control, fs->dirs[i], STORE_DIR_MODE);
                if (r == -EROFS)
                        continue;  /* a read-only storage can still be read */
                if (r == -ELOOP) { /* the other directories are usable; `health` reports this one, too */
                        fs->host->log(fs->host->handle, STORAGED_LOG_WARNING, "storage %s: %s/%s: %s", fs->storage,
                                      fs->path, fs->dirs[i], STORE_LINK_TEXT);
                        continue;
                }
                if (r < 0)
                        return store_fail(fs, err, r, "create the directory", fs->dirs[i]);
        }
        r = check_unique_dirs(fs, err); /* again: a new directory may be reached by a link of another */
        if (r < 0)
                return r;
        store_remove_old_marks(fs);
        return store_remove_leftovers(fs, err);
}

const char *filestore_get_disk_dir(const FileStore *fs)
{
        for (int i = 0; i < LAYOUT_N_CONTENTS; i++)
                if (layout_contents[i].content == STORAGED_CONTENT_IMAGES &&
                    (fs->contents & (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR)))
                        return fs->dirs[i];
        return NULL;
}

int filestore_status(void *self, struct storaged_status *ret, struct storaged_error *err)
{
        FileStore *fs = self;
        TreeSpace space;
        int r = store_reach(fs, FILESTORE_CONTROL | FILESTORE_ROOT_ONLY, err);

        if (r < 0)
                return r;
        r = fs->control->ops->space(fs->control, &space);
        if (r < 0)
                return store_fail(fs, err, r, "get the free space of", "");
        ret->is_active = true;
        ret->total_bytes = space.total_bytes;
        ret->avail_bytes = space.avail_bytes;
        ret->used_bytes = space.used_bytes;
        ret->reason[0] = '\0';
        return 0;
}
