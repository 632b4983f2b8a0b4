/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The order of the snapshots is read from the headers of the images, each of which names its backing image. Timestamps
 * are unreliable, as clocks differ between nodes, and tags are missing on snapshots that Proxmox VE has created.
 *
 * We read the headers directly from the physical volumes, at the start of each LV. So the LVs needn't be active, and
 * the guest may be running on another node. LVs that don't begin on a physical volume (raid, mirror) are activated for
 * reading.
 */
#include "lvm/links.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "wire/image.h"

#define ALIGNMENT 4096u
#define WINDOW (2 * ALIGNMENT) /* large enough for any read of image.h, at any offset */

/* --- reading a header */

typedef struct Place {
        const char *device; /* NULL: unknown */
        uint64_t at, bytes;
} Place;

typedef struct Reader {
        int fd;
        uint64_t at, bytes;
        unsigned char *window;
} Reader;

static ssize_t read_bytes(void *userdata, void *buf, size_t n, uint64_t offset)
{
        const Reader *r = userdata;
        size_t skip = (size_t) ((r->at + offset) % ALIGNMENT);
        ssize_t k;

        if (offset >= r->bytes)
                return 0;
        if (n > r->bytes - offset)
                n = (size_t) (r->bytes - offset);
        if (n + skip > WINDOW)
                return -EINVAL;
        do
                k = pread(r->fd, r->window, WINDOW, (off_t) (r->at + offset - skip));
        while (k < 0 && errno == EINTR);
        if (k < 0)
                return -errno;
        if ((size_t) k <= skip)
                return 0;
        if (n > (size_t) k - skip)
                n = (size_t) k - skip;
        memcpy(buf, r->window + skip, n);
        return (ssize_t) n;
}

/* Reads the header, or else the end of the image. */
static int read_place(const Place *p, ImageInfo *ret, uint64_t *ret_end)
{
        AUTO(closep) int fd = open(p->device, O_RDONLY | O_DIRECT | O_CLOEXEC | O_NONBLOCK);
        AUTO(freep) void *window = NULL;
        Reader reader = { .fd = fd, .at = p->at, .bytes = p->bytes };

        if (fd < 0)
                return -errno;
        if (posix_memalign(&window, ALIGNMENT, WINDOW) != 0)
                return -ENOMEM;
        reader.window = window;
        return ret ? image_qcow2_read(read_bytes, &reader, ret) : image_qcow2_end(read_bytes, &reader, ret_end);
}

static int read_image(const Place *p, ImageInfo *ret)
{
        return read_place(p, ret, NULL);
}

int links_read_end(const char *device, uint64_t *ret)
{
        return read_place(&(Place) { .device = device, .bytes = INT64_MAX }, NULL, ret);
}

static int read_active(Lvm *l, const char *lv, uint64_t bytes, ImageInfo *ret, struct storaged_error *err)
{
        enum LvmHold hold = LVM_NOT_HELD;
        char path[PATH_MAX];
        Place p = { .device = path, .bytes = bytes };
        int r = lvm_device_path(l, lv, path, sizeof(path), err);

        if (r == 0)
                r = lvm_hold(l, lv, STORAGED_ACTIVATION_READ_ONLY, &hold, err);
        if (r < 0)
                return r;
        r = read_image(&p, ret);
        lvm_let_go(l, lv, hold);
        return r < 0 ? error_set(err, r, "%s: %s", path, strerror(-r)) : 0;
}

/* --- where LVs begin */

static const char *text(json_object *row, const char *key)
{
        const char *s = json_object_get_string(json_object_object_get(row, key));

        return s ? s : "";
}

/* From DEVICE:FIRST-LAST of the extents of its first segment. */
static Place place_of(const Lvm *l, json_object *rows, const char *lv)
{
        for (size_t i = 0; rows && i < json_object_array_length(rows); i++) {
                json_object *row = json_object_array_get_idx(rows, i);
                const char *range = text(row, "seg_pe_ranges"), *colon = strrchr(range, ':');

                if (strcmp(text(row, "lv_name"), lv) != 0 || strcmp(text(row, "segtype"), "linear") != 0 || !colon)
                        continue;
                for (size_t k = 0; k < l->state.n_pvs; k++) {
                        const VgPv *pv = &l->state.pvs[k];

                        if (strlen(pv->device) == (size_t) (colon - range) &&
                            strncmp(pv->device, range, (size_t) (colon - range)) == 0 && pv->begin > 0)
                                return (Place) { .device = pv->device,
                                                 .at = pv->begin + strtoull(colon + 1, NULL, 10) * l->state.extent,
                                                 .bytes = l->state.extent };
                }
        }
        return (Place) { 0 };
}

/* --- the chain */

/* The LV of the backing file in a header; false: not in this volume group. */
static bool name_of(const Lvm *l, const char *backing, char ret[static LVM_NAME_MAX])
{
        size_t n = strlen(l->vg);

        if (strncmp(backing, "/dev/", 5) == 0 && strncmp(backing + 5, l->vg, n) == 0 && backing[5 + n] == '/')
                backing += 5 + n + 1; /* the form that Proxmox VE writes when it deletes a snapshot */
        if (strpbrk(backing, "/:") || strlen(backing) >= LVM_NAME_MAX)
                return false;
        (void) snprintf(ret, LVM_NAME_MAX, "%s", backing);
        return true;
}

static void complain(Links *all, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/* Keeps only the first problem. */
static void complain(Links *all, const char *fmt, ...)
{
        va_list ap;

        if (all->why[0])
                return;
        va_start(ap, fmt);
        (void) vsnprintf(all->why, sizeof(all->why), fmt, ap);
        va_end(ap);
}

static bool read_on(Lvm *l, json_object *rows, const char *lv, Links *all, char ret[static LVM_NAME_MAX],
                    uint64_t *ret_bytes)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Place p = place_of(l, rows, lv);
        ImageInfo info = { 0 };
        int r = p.device ? read_image(&p, &info) : read_active(l, lv, l->state.extent, &info, &why);

        if (r == -EBADMSG)
                complain(all, "%s/%s has no valid qcow2 image", l->vg, lv);
        else if (r < 0)
                complain(all, "can't read the image on %s/%s: %s", l->vg, lv, why.text[0] ? why.text : strerror(-r));
        else if (info.has_data_file || !name_of(l, info.backing, ret))
                complain(all,
                         "the backing file of the image on %s/%s is \"%.200s\", which isn't a volume of this group",
                         l->vg, lv, info.has_data_file ? "a data file" : info.backing);
        else {
                *ret_bytes = info.bytes;
                return true;
        }
        return false;
}

static int add_link(void *userdata, const VgLv *lv, const char *snap)
{
        const char *tag = strstr(lv->tags, SNAPSHOT_TAG);
        Links *all = userdata;
        Link *k = &all->links[all->n];

        if (all->n == LINKS_MAX)
                return -E2BIG;
        (void) snprintf(k->lv, sizeof(k->lv), "%s", lv->name);
        (void) snprintf(k->snap, sizeof(k->snap), "%s", snap);
        k->time_ms = tag ? strtoll(tag + strlen(SNAPSHOT_TAG), NULL, 10) : lv->ctime * 1000;
        all->n++;
        return 0;
}

const Link *links_of(const Links *all, const char *lv)
{
        for (size_t i = 0; i < all->n; i++)
                if (strcmp(all->links[i].lv, lv) == 0)
                        return &all->links[i];
        return NULL;
}

size_t links_users(const Links *all, const char *lv, const char *volume, const char **ret)
{
        size_t n = 0;

        for (size_t i = 0; i < all->n; i++)
                if (strcmp(all->links[i].on, lv) == 0) {
                        *ret = all->links[i].lv;
                        n++;
                }
        if (strcmp(all->on, lv) == 0) {
                *ret = volume;
                n++;
        }
        return n;
}

void links_sort(Links *all)
{
        const char *on = all->on;
        size_t at = all->n;

        while (*on) {
                size_t i = 0;
                Link k;

                while (i < at && strcmp(all->links[i].lv, on) != 0)
                        i++;
                if (i == at) {
                        complain(all, "%s, the backing file of an image in its chain, %s", on,
                                 links_of(all, on) ? "is based on that image itself" : "is missing");
                        return;
                }
                k = all->links[i];
                memmove(&all->links[i], &all->links[i + 1], (at - i - 1) * sizeof(k));
                all->links[--at] = k;
                on = all->links[at].on;
        }
}

/*
 * During a rollback the volume's own image may be incomplete. It belongs on the snapshot on which no other image is
 * based.
 */
static void stand_on_newest(Links *all)
{
        const char *user = NULL;

        all->on[0] = '\0';
        for (size_t i = 0; i < all->n; i++) {
                if (links_users(all, all->links[i].lv, "", &user) > 0)
                        continue;
                if (all->on[0])
                        complain(all, "its rollback was interrupted, and it is unclear whether it was to %s or %s",
                                 all->on, all->links[i].lv);
                (void) snprintf(all->on, sizeof(all->on), "%s", all->links[i].lv);
        }
}

/* Where each LV begins; free *ret, which contains *ret_rows. */
static int read_places(Lvm *l, json_object **ret, json_object **ret_rows, struct storaged_error *err)
{
        int r = lvm_cmd_report(&l->cmd, "find the start of its volumes", ret, err,
                               "lvs --lockopt skipvg --reportformat json -o lv_name,segtype,seg_pe_ranges "
                               "-S seg_start=0 %s",
                               l->vg);

        if (r == 0)
                *ret_rows = json_object_object_get(json_object_array_get_idx(json_object_object_get(*ret, "report"), 0),
                                                   "lv");
        return r;
}

bool links_read_one(Lvm *l, const char *lv, char ret[static LVM_NAME_MAX])
{
        AUTO(freep) Links *none = calloc(1, sizeof(*none));
        json_object *report = NULL, *rows = NULL;

        ret[0] = '\0';
        if (!none || read_places(l, &report, &rows, NULL) < 0)
                return false;
        read_on(l, rows, lv, none, ret, &none->bytes);
        json_object_put(report);
        return !none->why[0];
}

static int read_headers(Lvm *l, STORAGED_VOL, Links *all, struct storaged_error *err)
{
        const VgLv *lv = vg_find(&l->state, vol->name);
        json_object *report = NULL, *rows = NULL;
        int r = read_places(l, &report, &rows, err);

        if (r < 0)
                return r;
        for (size_t i = 0; i < all->n; i++)
                all->links[i].is_sound =
                        read_on(l, rows, all->links[i].lv, all, all->links[i].on, &all->links[i].bytes);
        if (lv && vg_has_tag(lv->tags, ROLLBACK_TAG))
                stand_on_newest(all);
        else
                read_on(l, rows, vol->name, all, all->on, &all->bytes);
        json_object_put(report);
        links_sort(all);
        return 0;
}

int links_read(Lvm *l, STORAGED_VOL, Links **ret, struct storaged_error *err)
{
        AUTO(freep) Links *all = calloc(1, sizeof(*all));
        int r = all ? lvm_each_snapshot(l, vol, add_link, all) : -ENOMEM;

        if (r < 0)
                return error_set(err, r, "volume %s:%s: cannot read its snapshots: %s", l->storage, vol->name,
                                 strerror(-r));
        /* Also without snapshots: the header may name other files, which QEMU would open. */
        r = strcmp(vol->format, "qcow2") == 0 ? read_headers(l, vol, all, err) : 0;
        if (r == 0)
                *ret = TAKE(all);
        return r;
}

int links_need_sound(const Lvm *l, STORAGED_VOL, const Links *all, struct storaged_error *err)
{
        if (!all->why[0])
                return 0;
        return error_set(err, -EIO, "volume %s:%s: nothing was changed, because its chain of snapshots is damaged: %s",
                         l->storage, vol->name, all->why);
}

int links_need_own(const Lvm *l, STORAGED_VOL, const Links *all, const Link *from, struct storaged_error *err)
{
        const Link *k = from;

        for (size_t i = 0; k && k->is_sound && i < all->n; i++, k = links_of(all, k->on))
                if (!k->on[0])
                        return 0;
        return error_set(err, -EIO,
                         "volume %s:%s: snapshot \"%s\" needs an image that is damaged, missing or "
                         "not part of this volume; see `qemu-img info /dev/%s/%s`",
                         l->storage, vol->name, from->snap, l->vg, from->lv);
}

int links_find(const Lvm *l, STORAGED_VOL, const Links *all, const char *snap, const Link **ret,
               struct storaged_error *err)
{
        for (size_t i = 0; i < all->n; i++)
                if (strcmp(all->links[i].snap, snap) == 0) {
                        *ret = &all->links[i];
                        return 0;
                }
        return error_set_param(err, -ENOENT, "snapshot", "volume %s:%s has no snapshot \"%s\"", l->storage, vol->name,
                               snap);
}
