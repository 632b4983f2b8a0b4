/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The rows of `list` and `stat`. Guest images come from listing.c; for other contents the file name says nearly
 * everything. Rows are passed on as they are found. Only a directory of backups is read as a whole, because notes and
 * protection are files next to them.
 */
#include <errno.h>
#include <string.h>
#include <time.h>

#include "base/try.h"
#include "common-file/chain.h"
#include "common-file/guest-backup.h"
#include "common-file/layout.h"
#include "common-file/listing.h"
#include "common-file/notes.h"
#include "common-file/store.h"
#include "wire/backup-name.h"
#include "wire/json.h"

#define NS 1000000000
#define NOTES_LIST_MAX 4096u

typedef struct Rows {
        FileStore *fs;
        const struct storaged_list_filter *filter; /* NULL: all */
        storaged_volume_fn fn;
        void *userdata;
        uint32_t content;                      /* of the directory listed */
        const struct storaged_volume *details; /* of the one image that is described, or NULL */
        bool is_whole;                         /* complete notes */
        bool is_damaged;                       /* the guest backup that is being described has that mark */
        unsigned n;
} Rows;

static bool is_container(const struct storaged_list_filter *filter, uint32_t vmid)
{
        size_t lo = 0, hi = filter ? filter->n_container_vmids : 0;

        while (lo < hi) {
                size_t mid = (lo + hi) / 2;

                if (filter->container_vmids[mid] == vmid)
                        return true;
                if (filter->container_vmids[mid] < vmid)
                        lo = mid + 1;
                else
                        hi = mid;
        }
        return false;
}

/* ../100/base-x -> 100/base-x; anything else is unchanged. */
static const char *parent_name(const ListedImage *image, char buf[static STORAGED_VOLNAME_MAX])
{
        uint32_t vmid;
        const char *file;

        if (!image->backing || !layout_parse_base(image->backing, &vmid, &file) ||
            layout_volname(0, NULL, vmid, file, buf, NULL) < 0)
                return image->backing;
        return buf;
}

static int give_image(void *userdata, const ListedImage *image)
{
        Rows *rows = userdata;
        char volname[STORAGED_VOLNAME_MAX], parent[STORAGED_VOLNAME_MAX];
        struct storaged_volume row = {
                .size = sizeof(row),
                .content = is_container(rows->filter, image->vmid) ? STORAGED_CONTENT_ROOTDIR : STORAGED_CONTENT_IMAGES,
                .volname = volname,
                .format = image->is_valid || image->read_error ? layout_format_name(image->format) : "invalid",
                .parent = parent_name(image, parent),
                .bytes = image->bytes,
                .used_bytes = image->format == STORAGED_FORMAT_SUBVOL ? 0 : image->attr->used_bytes,
                .ctime = image->attr->ctime_ns / NS,
                .vmid = image->vmid,
        };

        if (rows->filter && !(rows->filter->contents & row.content))
                return 0;
        if (layout_volname(image->basevmid, image->base, image->vmid, image->file, volname, NULL) < 0)
                return 0;
        if (rows->details) {
                row.file_bytes = image->format == STORAGED_FORMAT_QCOW2 ? image->attr->bytes : 0;
                row.chain_bytes = rows->details->chain_bytes;
                row.is_encrypted = rows->details->is_encrypted;
                row.has_bitmaps = rows->details->has_bitmaps;
                row.has_data_file = rows->details->has_data_file;
                row.has_inner_snapshots = rows->details->has_inner_snapshots;
        }
        rows->n++;
        return rows->fn(rows->userdata, &row);
}

/* An image that can't be read has no details; its row says why. */
static int read_details(FileStore *fs, STORAGED_VOL, struct storaged_volume *ret, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(chain_deinit) Chain c = { 0 };
        char rel[TREE_PATH_MAX];
        ImageInfo info;
        int r = layout_path(fs, vol, rel, err);

        if (r == 0 && strcmp(vol->format, "vmdk") == 0 &&
            image_read(fs->control, rel, STORAGED_FORMAT_VMDK, &info) == 0)
                ret->has_data_file = info.has_extents;
        if (r < 0 || strcmp(vol->format, "qcow2") != 0)
                return r;
        r = chain_read(fs, vol, &c, &why);
        if (r == -ETIMEDOUT) /* asking again would double the wait */
                return error_set(err, r, "%s", why.text);
        ret->chain_bytes = c.used_bytes;
        ret->is_encrypted = c.is_encrypted;
        ret->has_bitmaps = c.has_bitmaps;
        ret->has_data_file = c.has_data_file;
        ret->has_inner_snapshots = c.n > 0 && (c.n_internal > 0 || c.has_inner);
        return 0;
}

/* The local time in vzdump-qemu-100-2026_11_21-10_30_00.vma.zst; 0: another kind of name. */
static int64_t backup_time(const char *file)
{
        struct tm tm = { .tm_isdst = -1 };
        char type[8];
        GuestBackupName guest;
        unsigned vmid;
        int end = 0;
        time_t t;

        if (guest_backup_name_parse(file, &guest))
                return guest.time;
        if (sscanf(file, "vzdump-%7[a-z]-%9u-%4d_%2d_%2d-%2d_%2d_%2d.%n", type, &vmid, &tm.tm_year, &tm.tm_mon,
                   &tm.tm_mday, &tm.tm_hour, &tm.tm_min, &tm.tm_sec, &end) != 8 ||
            end == 0)
                return 0;
        tm.tm_year -= 1900;
        tm.tm_mon -= 1;
        t = mktime(&tm);
        return t > 0 ? (int64_t) t : 0;
}

/* A file that isn't a guest image. Skips names that the naming scheme doesn't allow, or that no request can have. */
static int give_file(Rows *rows, const char *name, const TreeAttr *attr, bool has_notes, bool is_protected)
{
        struct storaged_volname vol = { .size = sizeof(vol) };
        AUTO(freep) char *notes = NULL;
        char volname[STORAGED_VOLNAME_MAX], rel[TREE_PATH_MAX];
        const char *word = "";
        TreeAttr target;
        int64_t when;
        int n;

        for (int i = 0; i < LAYOUT_N_CONTENTS; i++)
                if (layout_contents[i].content == rows->content)
                        word = layout_contents[i].name;
        n = snprintf(volname, sizeof(volname), "%s/%s", word, name);
        if (name[0] == '.' || n < 0 || (size_t) n >= sizeof(volname) || !json_is_utf8(name, strlen(name)) ||
            rows->fs->host->parse_volname(rows->fs->host->handle, volname, &vol, NULL) < 0)
                return 0;
        if (attr->type == TREE_LINK && layout_may_be_link(&vol) && layout_path(rows->fs, &vol, rel, NULL) == 0 &&
            tree_local_stat_target(rows->fs->control, rel, &target) == 0) {
                target.used_bytes = 0; /* it takes no space here */
                attr = &target;
        }
        if (attr->type != TREE_FILE)
                return 0;
        if (rows->filter && rows->filter->vmid && vol.vmid != rows->filter->vmid)
                return 0;
        if (has_notes && layout_path(rows->fs, &vol, rel, NULL) == 0)
                (void) notes_read(rows->fs, rel, rows->is_whole ? NOTES_MAX : NOTES_LIST_MAX,
                                  &notes); /* may be missing */
        if (notes && !rows->is_whole)
                notes[strcspn(notes, "\r\n")] = '\0';
        when = rows->content == STORAGED_CONTENT_BACKUP ? backup_time(name) : 0;
        rows->n++;
        return rows->fn(rows->userdata, &(struct storaged_volume) {
                                                .size = sizeof(struct storaged_volume),
                                                .content = rows->content,
                                                .volname = volname,
                                                .format = rows->is_damaged ? GUEST_BACKUP_DAMAGED_FORMAT : vol.format,
                                                .notes = notes && *notes ? notes : NULL,
                                                .bytes = attr->bytes,
                                                .used_bytes = attr->used_bytes,
                                                .ctime = when ? when : attr->ctime_ns / NS,
                                                .vmid = vol.vmid,
                                                .is_protected = is_protected,
                                        });
}

static int give_plain(void *userdata, const char *name, const TreeAttr *attr)
{
        return give_file(userdata, name, attr, false, false);
}

typedef struct Entry {
        char name[TREE_NAME_MAX];
        TreeAttr attr;
} Entry;

typedef struct Entries {
        Entry *items;
        size_t n, n_room;
} Entries;

static int collect(void *userdata, const char *name, const TreeAttr *attr)
{
        Entries *all = userdata;

        if (strlen(name) >= TREE_NAME_MAX)
                return 0;
        if (all->n == all->n_room) {
                size_t n = all->n_room ? all->n_room * 2 : 64;
                Entry *items = reallocarray(all->items, n, sizeof(*items));

                if (!items)
                        return -ENOMEM;
                all->items = items;
                all->n_room = n;
        }
        (void) snprintf(all->items[all->n].name, TREE_NAME_MAX, "%s", name);
        all->items[all->n++].attr = *attr;
        return 0;
}

static int compare_entries(const void *a, const void *b)
{
        return strcmp(((const Entry *) a)->name, ((const Entry *) b)->name);
}

static bool has_sidecar(const Entries *all, const char *name, const char *suffix)
{
        Entry key;
        int n = snprintf(key.name, sizeof(key.name), "%s%s", name, suffix);

        return n > 0 && (size_t) n < sizeof(key.name) &&
               bsearch(&key, all->items, all->n, sizeof(key), compare_entries);
}

/* Returns the first entry whose name does not come before `name`. */
static const Entry *find_first_from(const Entries *all, const char *name)
{
        size_t lo = 0, hi = all->n;

        while (lo < hi) {
                size_t mid = (lo + hi) / 2;

                if (strcmp(all->items[mid].name, name) < 0)
                        lo = mid + 1;
                else
                        hi = mid;
        }
        return all->items + lo;
}

static void add_sizes(const Entries *all, const char *prefix, size_t len, TreeAttr *sum)
{
        char first[TREE_NAME_MAX];

        (void) snprintf(first, sizeof(first), "%.*s", (int) len, prefix);
        for (const Entry *e = find_first_from(all, first); e < all->items + all->n && str_skip(e->name, first); e++) {
                sum->bytes += e->attr.bytes;
                sum->used_bytes += e->attr.used_bytes;
        }
}

/* Adds up the sizes of the files that a guest backup has written, and not those of the layers that it builds on. */
static TreeAttr measure_guest_backup(const Entries *all, const Entry *manifest)
{
        char layers[GUEST_BACKUP_LAYER_SIZE];
        TreeAttr sum = manifest->attr;

        sum.bytes = sum.used_bytes = 0;
        guest_backup_name_layer(manifest->name, "", layers);
        add_sizes(all, manifest->name, strcspn(manifest->name, ".") + 1, &sum);
        add_sizes(all, layers, strlen(layers), &sum);
        return sum;
}

static int give_backup(Rows *rows, const Entries *all, const Entry *e)
{
        const bool is_of_guest = guest_backup_name_parse(e->name, NULL);
        const TreeAttr attr = is_of_guest ? measure_guest_backup(all, e) : e->attr;

        rows->is_damaged = is_of_guest && has_sidecar(all, e->name, GUEST_BACKUP_DAMAGED);
        return give_file(rows, e->name, &attr, has_sidecar(all, e->name, NOTES_SUFFIX),
                         has_sidecar(all, e->name, PROTECTED_SUFFIX));
}

static int list_backups(Rows *rows, const char *dir)
{
        Entries all = { 0 };
        int r = rows->fs->control->ops->list(rows->fs->control, dir, 0, collect, &all);

        if (r == 0 && all.n > 0)
                qsort(all.items, all.n, sizeof(*all.items), compare_entries);
        for (size_t i = 0; r == 0 && i < all.n; i++)
                r = give_backup(rows, &all, &all.items[i]);
        rows->is_damaged = false;
        free(all.items);
        return r;
}

static int list_content(Rows *rows, uint32_t content, struct storaged_error *err)
{
        const char *dir = layout_dir(rows->fs, content);
        int r;

        rows->content = content;
        if (content == STORAGED_CONTENT_BACKUP)
                r = list_backups(rows, dir);
        else
                r = rows->fs->control->ops->list(rows->fs->control, dir, 0, give_plain, rows);
        if (r == -ENOENT || r == -ELOOP)
                return 0; /* no volumes; `health` reports a link that is not followed */
        return r < 0 ? store_fail(rows->fs, err, r, "list", dir) : r;
}

int filestore_list(void *self, const struct storaged_list_filter *filter, storaged_volume_fn fn, void *userdata,
                   struct storaged_error *err)
{
        static const uint32_t others[] = { STORAGED_CONTENT_ISO, STORAGED_CONTENT_VZTMPL, STORAGED_CONTENT_BACKUP,
                                           STORAGED_CONTENT_SNIPPETS, STORAGED_CONTENT_IMPORT };
        AUTO(store_leavep) FileStore *fs = self;
        Rows rows = { .fs = fs, .filter = filter, .fn = fn, .userdata = userdata };
        int r = store_reach(fs, FILESTORE_CONTROL, err);

        if (r < 0)
                return r;
        if (filter->contents & (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR)) {
                r = listing_images(fs, filter->vmid, give_image, &rows, err);
                if (r != 0)
                        return r;
        }
        for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
                if (!(filter->contents & others[i]))
                        continue;
                /* only backups have an owner */
                if (filter->vmid && others[i] != STORAGED_CONTENT_BACKUP)
                        continue;
                r = list_content(&rows, others[i], err);
                if (r != 0)
                        return r;
        }
        return 0;
}

int filestore_stat(void *self, STORAGED_VOL, storaged_volume_fn fn, void *userdata, struct storaged_error *err)
{
        AUTO(store_leavep) FileStore *fs = self;
        Rows rows = { .fs = fs, .fn = fn, .userdata = userdata, .content = vol->content, .is_whole = true };
        char rel[TREE_PATH_MAX];
        TreeAttr attr, side;
        bool has_notes, is_protected;
        int r = store_reach_volume(fs, vol, FILESTORE_CONTROL, rel, err);

        if (r < 0)
                return r;
        if (layout_is_image(vol)) {
                struct storaged_volume details = { 0 };

                rows.details = &details;
                r = read_details(fs, vol, &details, err);
                if (r == 0)
                        r = listing_image(fs, vol, give_image, &rows, err);
                if (r == 0 && rows.n == 0)
                        return error_set(
                                err, -ENOENT,
                                "%s storage \"%s\": " MSG(NOT_VOLUME_FORMAT, "%s is not a volume of that format"),
                                fs->kind->type, fs->storage, vol->volname);
                return r;
        }
        r = fs->control->ops->stat(fs->control, rel, &attr);
        if (r < 0)
                return store_fail_volume(fs, err, r, "find", vol, rel);
        has_notes = notes_stat(fs, rel, NOTES_SUFFIX, &side) == 0;
        is_protected = vol->content == STORAGED_CONTENT_BACKUP && notes_stat(fs, rel, PROTECTED_SUFFIX, &side) == 0;
        if (guest_backup_is_volume(vol)) {
                TRY(guest_backup_measure(fs, vol, rel, &attr, err));
                rows.is_damaged = notes_stat(fs, rel, GUEST_BACKUP_DAMAGED, &side) == 0;
        }
        r = give_file(&rows, vol->name, &attr, vol->content == STORAGED_CONTENT_BACKUP && has_notes, is_protected);
        if (r == 0 && rows.n == 0)
                return error_set(err, -ENOENT, "%s storage \"%s\": " MSG(NOT_REGULAR_FILE, "%s is not a regular file"),
                                 fs->kind->type, fs->storage, vol->volname);
        return r;
}
