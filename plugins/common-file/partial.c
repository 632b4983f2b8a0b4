/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Manages the unfinished files of resumable uploads and downloads. Such a file is named .partial-KEY, and lies in the
 * directory of the final file. Unlike a temporary file, it outlives the process that wrote it. It is removed a day
 * after its last change.
 *
 * A second file beside it, the "record" .upload-KEY, stores the final name, the owner and the final size. Release 0.2.0
 * neither writes nor removes records, so either file may exist without the other.
 */
#include "common-file/partial.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>

#include "base/alloc.h"
#include "base/str.h"
#include "base/try.h"
#include "common-file/import.h"
#include "common-file/layout.h"
#include "common-file/store.h"
#include "wire/json.h"

#define PREFIX ".partial-"
#define RECORD_PREFIX ".upload-"
#define RECORD_MAX 4096
#define KEY_LENGTH 40
#define LIFE_S (24 * 60 * 60)

/* The state of a walk over the hidden files in the directories that take uploads. */
typedef struct Walk {
        FileStore *fs;
        Tree *tree;
        int (*visit)(struct Walk *w, const char *name, const char *rel);
        const char *dir, *own;
        uint64_t dev, claimed;
        storaged_partial_fn fn;
        void *userdata;
} Walk;

static const char *key_of(const char *name, const char *prefix)
{
        const char *key = str_skip(name, prefix);

        return key && strspn(key, "0123456789abcdef") == KEY_LENGTH && !key[KEY_LENGTH] ? key : NULL;
}

static const char *path_of(const char *dir, const char *prefix, const char *name, char ret[static TREE_PATH_MAX])
{
        (void) snprintf(ret, TREE_PATH_MAX, "%.*s/%s%.*s", TREE_PATH_MAX - 2 * TREE_NAME_MAX, dir, prefix,
                        TREE_NAME_MAX, name);
        return ret;
}

static int walk_entry(void *userdata, const char *name, const TreeAttr *attr)
{
        Walk *w = userdata;
        char rel[TREE_PATH_MAX];

        (void) attr;
        return name[0] == '.' ? w->visit(w, name, path_of(w->dir, "", name, rel)) : 0;
}

static int walk(Walk *w)
{
        static const uint32_t contents[] = { STORAGED_CONTENT_ISO, STORAGED_CONTENT_VZTMPL, STORAGED_CONTENT_IMPORT };

        for (size_t i = 0; i < sizeof(contents) / sizeof(contents[0]); i++) {
                int r;

                w->dir = layout_dir(w->fs, contents[i]);
                r = w->tree->ops->list(w->tree, w->dir, TREE_NAMES_ONLY, walk_entry, w);
                if (r != 0 && !tree_is_no_directory(r))
                        return r;
        }
        return 0;
}

/* Reads the file .upload-KEY, which describes an unfinished upload. Returns NULL if there is none. */
static json_object *read_record(const Walk *w, const char *key)
{
        AUTO(freep) char *text = NULL;
        json_object *record = NULL;
        char rel[TREE_PATH_MAX];
        size_t n = 0;

        if (tree_read_file(w->tree, path_of(w->dir, RECORD_PREFIX, key, rel), RECORD_MAX, &text, &n) == 0)
                (void) json_parse(text, n, &record);
        return record;
}

static int discard(Tree *tree, const char *dir, const char *key)
{
        char rel[TREE_PATH_MAX];
        int r = tree->ops->unlink(tree, path_of(dir, PREFIX, key, rel));

        if (r < 0 && r != -ENOENT)
                return r;
        /* Ignore a failure, because a leftover .upload-KEY file is removed when it expires. */
        (void) tree->ops->unlink(tree, path_of(dir, RECORD_PREFIX, key, rel));
        return 0;
}

void store_expire_partial(FileStore *fs, const char *dir, const char *name)
{
        const char *key = key_of(name, PREFIX);
        char rel[TREE_PATH_MAX];
        TreeAttr attr;
        int r;

        if (!key)
                key = key_of(name, RECORD_PREFIX);
        if (!key)
                return;
        r = fs->control->ops->stat(fs->control, path_of(dir, PREFIX, key, rel), &attr);
        if (r == -ENOENT)
                r = fs->control->ops->stat(fs->control, path_of(dir, RECORD_PREFIX, key, rel), &attr);
        if (r == 0 && time(NULL) - attr.mtime_ns / 1000000000 > LIFE_S)
                (void) discard(fs->control, dir, key); /* the next activation tries again */
}

static int open_file(FileStore *fs, const char *rel, int flags, int *ret, struct storaged_error *err)
{
        AUTO(closep) int fd = tree_local_openat(fs->data, rel, flags | O_NONBLOCK, flags & O_CREAT ? 0644 : 0);
        struct stat st;

        if (fd == -ENOENT && !(flags & O_CREAT))
                return 0;
        if (fd < 0)
                return store_fail(fs, err, fd, "open", rel);
        if (fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
                return store_fail(fs, err, -EINVAL, "open", rel);
        /*
         * Don't write to a file that has a second hard link. It is already a finished volume: it was linked to its
         * final name, and the process stopped before it removed the old name.
         */
        if (flags != O_RDONLY && st.st_nlink > 1)
                return store_fail(fs, err, -EINVAL, "open", rel);
        *ret = TAKE_FD(fd);
        return 0;
}

static int publish(FileStore *fs, const struct storaged_partial_spec *spec, STORAGED_VOL, const char *partial,
                   const char *rel, struct storaged_error *err)
{
        int r;

        TRY(admit_file(fs, vol, rel, partial, err));
        r = spec->step == STORAGED_PARTIAL_REPLACE ? store_replace(fs, partial, rel)
                                                   : fs->data->ops->rename(fs->data, partial, rel, TREE_NO_REPLACE);
        if (r < 0)
                return store_fail(fs, err, r, "create", rel);
        /* Remove the upload's description (.upload-KEY), which is all that remains after the rename. */
        (void) discard(fs->data, layout_dir(fs, spec->content), spec->key);
        return 0;
}

int filestore_partial(void *self, const struct storaged_partial_spec *spec, int *ret_fd,
                      char ret_volname[static STORAGED_VOLNAME_MAX], struct storaged_error *err)
{
        FileStore *fs = self;
        struct storaged_volname vol = { .size = sizeof(vol) };
        AUTO(freep) char *partial = NULL;
        char rel[TREE_PATH_MAX];
        int r;

        TRY(upload_name_volume(fs, spec->content, spec->filename, &vol, err));
        TRY(store_reach_volume(fs, &vol, FILESTORE_CONTROL | FILESTORE_DATA, rel, err));
        partial = xasprintf("%s/" PREFIX "%s", layout_dir(fs, spec->content), spec->key);
        memcpy(ret_volname, vol.volname, strlen(vol.volname) + 1);
        switch (spec->step) {
        case STORAGED_PARTIAL_OPEN:
                return open_file(fs, partial, O_RDWR, ret_fd, err);
        case STORAGED_PARTIAL_CREATE:
                r = tree_mkdir_p(fs->data, layout_dir(fs, spec->content), STORE_DIR_MODE);
                if (r < 0)
                        return store_fail(fs, err, r, "create the directory", layout_dir(fs, spec->content));
                return open_file(fs, partial, O_RDWR | O_CREAT, ret_fd, err);
        case STORAGED_PARTIAL_OPEN_VOLUME:
                return open_file(fs, rel, O_RDONLY, ret_fd, err);
        case STORAGED_PARTIAL_PUBLISH:
        case STORAGED_PARTIAL_REPLACE:
                return publish(fs, spec, &vol, partial, rel, err);
        case STORAGED_PARTIAL_DISCARD:
                r = discard(fs->data, layout_dir(fs, spec->content), spec->key);
                return r < 0 ? store_fail(fs, err, r, "remove", partial) : 0;
        default:
                return -EOPNOTSUPP;
        }
}

/* --- reserving space for unfinished files */

static int add_claim(Walk *w, const char *name, const char *rel)
{
        const char *key = key_of(name, PREFIX);
        AUTO_JSON *record = NULL;
        uint64_t total, taken;
        TreeAttr attr;

        if (!key && !store_is_tmp(name))
                return 0;
        if (str_eq(rel, w->own) || w->tree->ops->stat(w->tree, rel, &attr) < 0 || attr.dev != w->dev)
                return 0;
        /*
         * Find the file's final size. An upload has it in its .upload-KEY file, while a temporary file has its final
         * length from the start.
         */
        record = key ? read_record(w, key) : NULL;
        total = key ? json_get_uint(record, "size", 0) : attr.bytes;
        taken = key ? attr.bytes : attr.used_bytes;
        if (total > taken && __builtin_add_overflow(w->claimed, total - taken, &w->claimed))
                w->claimed = UINT64_MAX;
        return 0;
}

/* Reads the space of the directory's file system, and adds up in w->claimed what unfinished files still need there. */
static int measure_space(Walk *w, const char *dir, struct statvfs *ret)
{
        AUTO(closep) int fd = tree_local_openat(w->tree, dir, O_RDONLY | O_DIRECTORY, 0);
        TreeAttr attr;

        if (fd < 0)
                return fd;
        if (fstatvfs(fd, ret) < 0)
                return -errno;
        TRY(w->tree->ops->stat(w->tree, w->own, &attr));
        w->dev = attr.dev;
        return walk(w);
}

int partial_check_free_space(FileStore *fs, STORAGED_VOL, const char *own, uint64_t bytes, uint64_t *ret_free_bytes,
                             struct storaged_error *err)
{
        const char *dir = layout_dir(fs, vol->content);
        Walk w = { .fs = fs, .tree = fs->data, .visit = add_claim, .own = own };
        uint64_t avail, free_bytes;
        struct statvfs space;
        int r = measure_space(&w, dir, &space);

        if (r < 0)
                return store_fail(fs, err, r, "find the free space of", dir);
        /* Some file systems don't report their size, and count as unlimited. */
        avail = space.f_blocks > 0 ? (uint64_t) space.f_bavail * space.f_frsize : INT64_MAX;
        free_bytes = avail - MIN(avail, w.claimed);
        if (bytes > free_bytes)
                return error_set_param(
                        err, -ENOSPC, "size",
                        MSG(NO_SPACE_STORAGE_FILE,
                            "No space for %s on storage '%s', which is %" PRIu64 " MiB short: the file needs %" PRIu64
                            " bytes, %" PRIu64 " are free%s"),
                        vol->volname, fs->storage, ((bytes - free_bytes - 1) >> 20) + 1, bytes, avail,
                        w.claimed > 0 ? MSG(UNFINISHED_UPLOADS_NEED,
                                            ", and unfinished uploads need some of them; see `pvesm transfer list`")
                                      : "");
        if (ret_free_bytes)
                *ret_free_bytes = free_bytes;
        return 0;
}

static int write_record(FileStore *fs, const char *rel, const struct storaged_partial *file, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        AUTO(freep) char *old = NULL;
        char tmp[TREE_PATH_MAX];
        size_t n = 0;
        int r;

        jsonw_object_begin(&text);
        jsonw_add_string(&text, "volume", file->volname);
        jsonw_add_string(&text, "user", file->user);
        jsonw_add_string(&text, "node", file->node);
        jsonw_add_uint(&text, "size", file->total_bytes);
        jsonw_object_end(&text);
        if (strbuf_error(&text) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (tree_read_file(fs->data, rel, RECORD_MAX, &old, &n) == 0 &&
            (file->total_bytes == 0 || str_eq(old, text.data)))
                return 0;
        TRY(store_tmp_name(fs, rel, tmp, err));
        r = tree_write_file(fs->data, rel, tmp, text.data, text.len, STORE_FILE_MODE);
        return r < 0 ? store_fail(fs, err, r, "write", rel) : 0;
}

/*
 * Reserves space for an upload. It writes the size to the .upload-KEY file before it checks the free space, so that of
 * two simultaneous uploads at least one sees the other.
 */
int filestore_reserve_partial(void *self, const struct storaged_partial_spec *spec, const char *user, uint64_t bytes,
                              uint64_t *ret_free_bytes, struct storaged_error *err)
{
        FileStore *fs = self;
        struct storaged_volname vol = { .size = sizeof(vol) };
        struct storaged_partial file = {
                .volname = vol.volname, .user = user, .node = fs->host->node, .total_bytes = bytes
        };
        char partial[TREE_PATH_MAX], record[TREE_PATH_MAX];
        AUTO_JSON *before = NULL;
        TreeAttr attr;
        int r;

        TRY(upload_name_volume(fs, spec->content, spec->filename, &vol, err));
        TRY(store_reach(fs, FILESTORE_CONTROL | FILESTORE_DATA, err));
        r = fs->data->ops->stat(fs->data, path_of(layout_dir(fs, vol.content), PREFIX, spec->key, partial), &attr);
        if (r < 0)
                return store_fail(fs, err, r, "open", partial);
        before = read_record(&(Walk) { .tree = fs->data, .dir = layout_dir(fs, vol.content) }, spec->key);
        r = write_record(fs, path_of(layout_dir(fs, vol.content), RECORD_PREFIX, spec->key, record), &file, err);
        if (r == 0 || r == -ENOSPC) { /* on a full storage, say how much is missing */
                int k = partial_check_free_space(fs, &vol, partial, bytes - MIN(bytes, attr.bytes), ret_free_bytes,
                                                 err);

                if (k < 0)
                        r = k;
        }
        /* After a refusal, restore the previous size in the record, so that the refused size blocks no other upload. */
        file.total_bytes = json_get_uint(before, "size", 0);
        if (r < 0 && bytes > file.total_bytes && fs->data->ops->unlink(fs->data, record) == 0)
                (void) write_record(fs, record, &file, &(struct storaged_error) STORAGED_ERROR_INIT);
        return r;
}

/* --- listing and removing unfinished files */

static int report(Walk *w, const char *name, const char *rel)
{
        const char *key = key_of(name, PREFIX);
        AUTO_JSON *record = NULL;
        TreeAttr attr;

        if (!key || w->tree->ops->stat(w->tree, rel, &attr) < 0)
                return 0;
        record = read_record(w, key);
        return w->fn(w->userdata, &(struct storaged_partial) { .size = sizeof(struct storaged_partial),
                                                               .key = key,
                                                               .volname = json_get_string(record, "volume"),
                                                               .user = json_get_string(record, "user"),
                                                               .node = json_get_string(record, "node"),
                                                               .bytes = attr.bytes,
                                                               .total_bytes = json_get_uint(record, "size", 0),
                                                               .mtime = attr.mtime_ns / 1000000000 });
}

int filestore_list_partials(void *self, storaged_partial_fn fn, void *userdata, struct storaged_error *err)
{
        FileStore *fs = self;
        int r;

        TRY(store_reach(fs, FILESTORE_CONTROL, err));
        r = walk(&(Walk) { .fs = fs, .tree = fs->control, .visit = report, .fn = fn, .userdata = userdata });
        return r < 0 ? store_fail(fs, err, r, "list", "") : r;
}

static int remove_own(Walk *w, const char *name, const char *rel)
{
        (void) rel;
        if (!str_eq(key_of(name, PREFIX), w->own))
                return 0;
        TRY(discard(w->tree, w->dir, w->own));
        return 1;
}

int filestore_remove_partial(void *self, const char *key, struct storaged_error *err)
{
        FileStore *fs = self;
        int r;

        TRY(store_reach(fs, FILESTORE_CONTROL | FILESTORE_DATA, err));
        r = walk(&(Walk) { .fs = fs, .tree = fs->data, .visit = remove_own, .own = key });
        if (r == 0)
                return error_set_param(err, -ENOENT, "id",
                                       MSG(STORAGE_NO_UNFINISHED_UPLOAD,
                                           "storage '%s' has no unfinished upload '%s': see `pvesm transfer list`"),
                                       fs->storage, key);
        return r < 0 ? store_fail(fs, err, r, "remove an upload from", "") : 0;
}
