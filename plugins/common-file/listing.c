/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists guest images: images/<vmid>/<file>. Reads only headers, through the cache, and starts no process. Skips
 * everything that isn't a volume: hidden files and temporaries, snapshot files of chains, symbolic links, a directory
 * called x.raw. Files that vanish meanwhile are ignored.
 */
#include "common-file/listing.h"

#include <errno.h>
#include <string.h>

#include "base/str.h"
#include "base/try.h"
#include "common-file/layout.h"
#include "common-file/store.h"

#define CHAIN_DEPTH_MAX 256
#define BATCH_MAX 1024
#define VMID_TEXT_MAX 10

typedef struct Walk {
        FileStore *fs;
        ListedImageFn fn;
        void *userdata;
        uint32_t vmid; /* of the directory */
        struct storaged_error *err;
} Walk;

/* The template below a chain of snapshot files, copied to `buf`: 1; 0: none; or -errno. */
static int find_chain_base(FileStore *fs, uint32_t vmid, const char *backing, char buf[static IMAGE_BACKING_MAX])
{
        const ImageRecord *rec;
        char rel[TREE_PATH_MAX];
        TreeAttr attr;

        (void) snprintf(buf, IMAGE_BACKING_MAX, "%s", backing);
        for (unsigned i = 0; i < CHAIN_DEPTH_MAX && layout_is_snapshot_file(buf); i++) {
                int r = layout_image_path(fs, vmid, buf, rel, NULL) ?: fs->control->ops->stat(fs->control, rel, &attr);

                if (r == 0)
                        r = attr.type == TREE_FILE
                                    ? image_cache_get(fs->cache, fs->control, rel, STORAGED_FORMAT_QCOW2, &attr, &rec)
                                    : -ENOENT;
                if (r != 0 || !rec->backing)
                        return r == -ENOENT ? 0 : r;
                (void) snprintf(buf, IMAGE_BACKING_MAX, "%s", rec->backing);
        }
        return 1;
}

static int walk_header(Walk *w, const char *file, const TreeAttr *attr, ListedImage *image)
{
        char base_buf[IMAGE_BACKING_MAX], backing[IMAGE_BACKING_MAX], rel[TREE_PATH_MAX];
        const ImageRecord *rec;
        int r = layout_image_path(w->fs, w->vmid, file, rel, NULL);

        if (r < 0)
                return 0;
        r = image_cache_get(w->fs->cache, w->fs->control, rel, image->format, attr, &rec);
        if (r == -ENOENT || r == -ELOOP)
                return 0;
        if (r == -ENOMEM || r == -ETIMEDOUT)
                return store_fail(w->fs, w->err, r, "read", rel);
        image->read_error = r; /* it concerns this file alone */
        image->is_valid = r == 0 && rec->is_valid;
        image->bytes = image->is_valid ? rec->bytes : STORAGED_SIZE_UNKNOWN;
        image->n_snapshots = image->is_valid ? rec->n_snapshots : 0;
        if (image->is_valid && rec->backing) {
                (void) snprintf(backing, sizeof(backing), "%s",
                                rec->backing); /* the next call of image_cache_get() may move the record */
                /* cppcheck-suppress autoVariables ; only the callback below reads it */
                image->backing = backing;
                r = find_chain_base(w->fs, w->vmid, backing, base_buf);
                if (r < 0)
                        image->read_error = r;
                if (r > 0)
                        (void) layout_parse_base(base_buf, &image->basevmid, &image->base);
        }
        return w->fn(w->userdata, image);
}

static int walk_file(void *userdata, const char *file, const TreeAttr *attr)
{
        Walk *w = userdata;
        uint32_t format = layout_image_format(file);
        ListedImage image = {
                .vmid = w->vmid,
                .file = file,
                .format = format,
                .attr = attr,
                .bytes = format == STORAGED_FORMAT_SUBVOL ? 0 : attr->bytes,
                .is_valid = true,
        };

        if (!format || attr->type != (format == STORAGED_FORMAT_SUBVOL ? TREE_DIR : TREE_FILE) ||
            (format == STORAGED_FORMAT_SUBVOL && w->fs->kind->has_no_subvol))
                return 0;
        if (format & (STORAGED_FORMAT_QCOW2 | STORAGED_FORMAT_VMDK))
                return walk_header(w, file, attr, &image);
        return w->fn(w->userdata, &image);
}

static int fail_guest(Walk *w, int r, uint32_t vmid)
{
        char rel[TREE_PATH_MAX];

        if (r < 0 && w->err && w->err->code == 0 && layout_image_path(w->fs, vmid, NULL, rel, w->err) == 0)
                return store_fail(w->fs, w->err, r, "list", rel);
        return r;
}

static int walk_guest(Walk *w, uint32_t vmid)
{
        char rel[TREE_PATH_MAX];
        int r = layout_image_path(w->fs, vmid, NULL, rel, w->err);

        if (r < 0)
                return r;
        w->vmid = vmid;
        r = w->fs->control->ops->list(w->fs->control, rel, 0, walk_file, w);
        return tree_is_no_directory(r) ? 0 : fail_guest(w, r, vmid); /* not a guest's directory */
}

/* Guests are listed in batches: large enough to read ahead, but of bounded size. */
typedef struct Batch {
        Walk *walk;
        size_t n, index; /* the directory that `walk` is in */
        const char *names[BATCH_MAX];
        char text[BATCH_MAX][VMID_TEXT_MAX];
} Batch;

static int compare_names(const void *a, const void *b)
{
        return strcmp(*(const char *const *) a, *(const char *const *) b);
}

static int walk_batch_file(void *userdata, size_t i, const char *file, const TreeAttr *attr)
{
        Batch *b = userdata;

        if (i != b->index) {
                b->index = i;
                b->walk->vmid = layout_vmid(b->names[i]);
        }
        return walk_file(b->walk, file, attr);
}

/* Sorted, because the rows are wanted in nearly that order. */
static int walk_batch(Batch *b)
{
        Walk *w = b->walk;
        TreeMany many = {
                .dir = layout_dir(w->fs, STORAGED_CONTENT_IMAGES),
                .names = b->names,
                .n = b->n,
                .fn = walk_batch_file,
                .userdata = b,
        };
        int r;

        qsort(b->names, b->n, sizeof(*b->names), compare_names);
        b->index = SIZE_MAX;
        b->n = 0;
        r = tree_list_many(w->fs->control, &many);
        return r < 0 && many.n_listed < many.n ? fail_guest(w, r, layout_vmid(b->names[many.n_listed])) : r;
}

static int walk_vmid(void *userdata, const char *name, const TreeAttr *attr)
{
        Batch *b = userdata;

        (void) attr;
        if (!layout_vmid(name))
                return 0;
        memcpy(b->text[b->n], name, strlen(name) + 1); /* a VMID has at most nine digits */
        b->names[b->n] = b->text[b->n];
        return ++b->n < BATCH_MAX ? 0 : walk_batch(b);
}

int listing_images(FileStore *fs, uint32_t vmid, ListedImageFn fn, void *userdata, struct storaged_error *err)
{
        Walk w = { .fs = fs, .fn = fn, .userdata = userdata, .err = err };
        const char *dir = layout_dir(fs, STORAGED_CONTENT_IMAGES);
        AUTO(freep) Batch *b = NULL;
        int r;

        if (vmid)
                return walk_guest(&w, vmid);
        b = malloc(sizeof(*b));
        if (!b)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        b->walk = &w;
        b->n = 0;
        r = fs->control->ops->list(fs->control, dir, TREE_NAMES_ONLY, walk_vmid, b);
        if (r == 0 && b->n > 0)
                r = walk_batch(b);
        if (r == -ENOENT || r == -ELOOP)
                return 0;
        if (r < 0 && err && err->code == 0)
                return store_fail(fs, err, r, "list", dir);
        return r;
}

int listing_image(FileStore *fs, STORAGED_VOL, ListedImageFn fn, void *userdata, struct storaged_error *err)
{
        Walk w = { .fs = fs, .fn = fn, .userdata = userdata, .vmid = vol->vmid, .err = err };
        char rel[TREE_PATH_MAX];
        TreeAttr attr;
        int r = layout_image_path(fs, vol->vmid, vol->name, rel, err);

        if (r < 0)
                return r;
        r = fs->control->ops->stat(fs->control, rel, &attr);
        if (r < 0)
                return store_fail_volume(fs, err, r, "find", vol, rel);
        if (attr.type == TREE_LINK)
                return error_set(err, -ELOOP,
                                 "%s storage \"%s\": " MSG(SYMBOLIC_LINK_VOLUMES_MUST_REGULAR,
                                                           "%s/%s is a symbolic link; volumes must be regular files"),
                                 fs->kind->type, fs->storage, fs->path, rel);
        return walk_file(&w, vol->name, &attr);
}

typedef struct CloneSearch {
        uint32_t basevmid;
        const char *base;
        char path[TREE_PATH_MAX]; /* of the template, as in clones that were created by hand */
        char *ret;
        int read_error; /* of `ret`, which is then not known to be a clone */
} CloneSearch;

static int match_clone(void *userdata, const ListedImage *image)
{
        CloneSearch *s = userdata;
        bool is_clone =
                (image->basevmid == s->basevmid && str_eq(image->base, s->base)) || str_eq(image->backing, s->path);

        if (!is_clone && !image->read_error)
                return 0;
        s->read_error = image->read_error;
        (void) layout_volname(image->basevmid, image->base, image->vmid, image->file, s->ret, NULL);
        return is_clone;
}

static int check_parts(FileStore *fs, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (!fs->kind->check_parts || fs->kind->check_parts(fs, &why) >= 0)
                return 0;
        return error_set(err, -EBUSY,
                         "storage '%s': " MSG(CANNOT_SEARCH_LINKED_CLONES, "can't search for linked clones: %s"),
                         fs->storage, why.text);
}

/* Searches all images. The storage must have all its parts before and after that, or the search may miss a clone. */
static int search_images(FileStore *fs, CloneSearch *s, struct storaged_error *err)
{
        int r;

        TRY(check_parts(fs, err));
        r = listing_images(fs, 0, match_clone, s, err);
        return r != 0 ? r : check_parts(fs, err);
}

int listing_find_clone(FileStore *fs, uint32_t basevmid, const char *base, char ret[static STORAGED_VOLNAME_MAX],
                       struct storaged_error *err)
{
        CloneSearch s = { .basevmid = basevmid, .base = base, .ret = ret };
        char rel[TREE_PATH_MAX];
        int r = layout_image_path(fs, basevmid, base, rel, err);

        ret[0] = '\0';
        if (r == 0)
                r = store_absolute(fs, rel, s.path, err);
        if (r == 0)
                r = search_images(fs, &s, err);
        if (r == 0 && s.read_error)
                return error_set(err, -EBUSY,
                                 MSG(VOLUME_MAY_TEMPLATE, "volume \"%u/%s\" may be the template of \"%s\", which can't "
                                                          "be read (%s): " LISTING_READ_REMEDY),
                                 basevmid, base, ret, strerror(-s.read_error));
        return r < 0 ? r : 0;
}
