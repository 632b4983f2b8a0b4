/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The order of the snapshots is read from the headers of the images, each of which names its backing image. Timestamps
 * are unreliable, as clocks differ between nodes, and tags are missing on snapshots that Proxmox VE has created.
 *
 * We read the headers directly from the physical volumes, at the start of each LV. So the LVs needn't be active, and
 * the guest may be running on another node. LVs that don't begin on a physical volume (raid, mirror) are activated for
 * reading.
 */
#include "lvm/layers/links.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/try.h"
#include "lvm/layers/layer.h"
#include "lvm/layers/template.h"
#include "lvm/places.h"

static int read_header(Lvm *l, const Places *places, const char *lv, ImageInfo *ret, struct storaged_error *err)
{
        enum LvmHold hold = LVM_NOT_HELD;
        int r = places_read_header(l, places, lv, ret);

        if (r != -ENXIO)
                return r;
        r = lvm_hold(l, lv, STORAGED_ACTIVATION_READ_ONLY, &hold, err);
        if (r == 0)
                r = places_read_header(l, NULL, lv, ret);
        lvm_let_go(l, lv, hold);
        return r;
}

/* Extracts the LV from a header's backing file. Returns false if the file is not in this volume group. */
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

/* Records why the chain is damaged. Only the first reason is kept. */
static void complain(Links *all, const char *fmt, ...)
{
        va_list ap;

        if (all->why[0])
                return;
        va_start(ap, fmt);
        (void) vsnprintf(all->why, sizeof(all->why), fmt, ap);
        va_end(ap);
}

static bool read_on(Lvm *l, const Places *places, const char *lv, Links *all, char ret[static LVM_NAME_MAX],
                    uint64_t *ret_bytes, uint64_t *ret_cluster, bool *ret_has_inner)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        ImageInfo info = { 0 };
        int r = read_header(l, places, lv, &info, &why);

        *(links_of(all, lv) ? &all->has_old_bitmaps : &all->has_bitmaps) |= r == 0 && info.has_bitmaps;
        if (r == -EBADMSG && !links_of(all, lv))
                all->is_overwritten = places_lacks_magic(l, places, lv);
        if (r == -EBADMSG)
                complain(all, MSG(NO_VALID_QCOW2_IMAGE, "%s/%s has no valid qcow2 image"), l->vg, lv);
        else if (r < 0)
                complain(all, MSG(CANNOT_READ_IMAGE, "can't read the image on %s/%s: %s"), l->vg, lv,
                         why.text[0] ? why.text : strerror(-r));
        else if (info.has_data_file || !name_of(l, info.backing, ret))
                complain(
                        all,
                        MSG(BACKING_FILE_IMAGE,
                            "the backing file of the image on %s/%s is \"%.200s\", which isn't a volume of this group"),
                        l->vg, lv, info.has_data_file ? MSG(DATA_FILE, "a data file") : info.backing);
        else {
                *ret_bytes = info.bytes;
                *ret_cluster = info.cluster_bytes;
                *ret_has_inner = info.n_snapshots > 0;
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
        k->is_deleting = vg_has_tag(lv->tags, DELETING_TAG);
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

const char *links_above(const Links *all, const char *lv, const char *volume)
{
        const Link *k = links_of(all, all->on);
        const char *above = volume;

        for (size_t i = 0; k && i < all->n; i++, k = links_of(all, k->on)) {
                if (str_eq(k->lv, lv))
                        return above;
                above = k->lv;
        }
        return NULL;
}

void links_sort(Links *all)
{
        const char *on = all->on;
        size_t at = all->n;

        while (*on && !str_eq(on, all->base)) {
                size_t i = 0;
                Link k;

                while (i < at && strcmp(all->links[i].lv, on) != 0)
                        i++;
                if (i == at) {
                        complain(all,
                                 MSG(BACKING_FILE_IMAGE_CHAIN, "%s, the backing file of an image in its chain, %s"), on,
                                 links_of(all, on) ? MSG(BASED_IMAGE_ITSELF, "is based on that image itself")
                                                   : MSG(IS_MISSING, "is missing"));
                        return;
                }
                k = all->links[i];
                memmove(&all->links[i], &all->links[i + 1], (at - i - 1) * sizeof(k));
                all->links[--at] = k;
                on = all->links[at].on;
        }
}

/*
 * Finds the volume's backing file during a rollback, when its own image may be incomplete. That is the snapshot on
 * which no other image is based.
 */
static void stand_on_newest(Links *all)
{
        const char *user = NULL;

        all->on[0] = '\0';
        for (size_t i = 0; i < all->n; i++) {
                if (links_users(all, all->links[i].lv, "", &user) > 0)
                        continue;
                if (all->on[0])
                        complain(all,
                                 MSG(ROLLBACK_INTERRUPTED_UNCLEAR,
                                     "its rollback was interrupted, and it is unclear whether it was to %s or %s"),
                                 all->on, all->links[i].lv);
                (void) snprintf(all->on, sizeof(all->on), "%s", all->links[i].lv);
        }
}

bool links_read_one(Lvm *l, const char *lv, char ret[static LVM_NAME_MAX])
{
        AUTO(freep) Links *none = xcalloc(1, sizeof(*none));
        AUTO(places_deinit) Places places = { 0 };

        ret[0] = '\0';
        if (places_read(l, true, &places, NULL) < 0)
                return false;
        read_on(l, &places, lv, none, ret, &none->bytes, &none->cluster, &none->has_inner);
        return !none->why[0];
}

static int read_headers(Lvm *l, STORAGED_VOL, const Places *places, Links *all, struct storaged_error *err)
{
        const VgLv *lv = vg_find(&l->state, vol->name);
        AUTO(places_deinit) Places own = { 0 };
        char top[LVM_NAME_MAX];

        if (!places) {
                TRY(places_read(l, true, &own, err));
                places = &own;
        }
        (void) snprintf(top, sizeof(top), "%s", lvm_get_present_name(l, vol->name));
        for (size_t i = 0; i < all->n; i++)
                all->links[i].is_sound =
                        read_on(l, places, all->links[i].lv, all, all->links[i].on, &all->links[i].bytes,
                                &all->links[i].cluster, &all->links[i].has_inner);
        (void) template_of(l, top, all->base);
        if (!lv || !vg_has_tag(lv->tags, ROLLBACK_TAG))
                read_on(l, places, top, all, all->on, &all->bytes, &all->cluster, &all->has_inner);
        else if (!layer_get_tag(lv, ROLLBACK_TO_TAG, all->on))
                stand_on_newest(all);
        links_sort(all);
        return 0;
}

int links_read_at(Lvm *l, STORAGED_VOL, const Places *places, Links **ret, struct storaged_error *err)
{
        AUTO(freep) Links *all = xcalloc(1, sizeof(*all));
        int r = lvm_each_snapshot(l, vol, add_link, all);

        if (r < 0)
                return error_set(err, r, "volume %s:%s: " MSG(CANNOT_READ_SNAPSHOTS, "cannot read its snapshots: %s"),
                                 l->storage, vol->name, strerror(-r));
        /* The header is read even without snapshots, because it may name other files, which QEMU would open. */
        if (strcmp(vol->format, "qcow2") == 0)
                TRY(read_headers(l, vol, places, all, err));
        *ret = TAKE(all);
        return 0;
}

int links_read(Lvm *l, STORAGED_VOL, Links **ret, struct storaged_error *err)
{
        return links_read_at(l, vol, NULL, ret, err);
}

int links_refuse_inner(const Lvm *l, const char *lv, struct storaged_error *err)
{
        return error_set(err, -EBUSY,
                         MSG(VOLUME_HAS_INTERNAL_SNAPSHOTS,
                             "volume %s:%s has internal snapshots: delete them with `virsh snapshot-delete`, or stop "
                             "its guest and use `qemu-img snapshot -d`"),
                         l->storage, lv);
}

int links_need_sound(const Lvm *l, STORAGED_VOL, const Links *all, struct storaged_error *err)
{
        if (!all->why[0])
                return 0;
        if (all->is_overwritten)
                return error_set(err, -EIO,
                                 MSG(RAW_IMAGE_OVER_QCOW2,
                                     "volume %s:%s has lost its qcow2 header, because a raw image was written over it, "
                                     "as by dd. Put that image on a new volume with `pvesm move FILE %s`, or with "
                                     "`qemu-img convert -n -O qcow2`"),
                                 l->storage, vol->name, l->storage);
        return error_set(err, -EIO,
                         "volume %s:%s: " MSG(NOTHING_CHANGED_BECAUSE_CHAIN,
                                              "nothing was changed, because its chain of snapshots is damaged: %s"),
                         l->storage, vol->name, all->why);
}

int links_need_own(const Lvm *l, STORAGED_VOL, const Links *all, const Link *from, struct storaged_error *err)
{
        const Link *k = from;

        for (size_t i = 0; k && k->is_sound && i < all->n; i++, k = links_of(all, k->on))
                if (!k->on[0] || str_eq(k->on, all->base))
                        return 0;
        return error_set(err, -EIO,
                         "volume %s:%s: " MSG(SNAPSHOT_NEEDS_IMAGE_DAMAGED,
                                              "snapshot \"%s\" needs an image that is damaged, missing or not part of "
                                              "this volume; see `qemu-img info /dev/%s/%s`"),
                         l->storage, vol->name, from->snap, l->vg, from->lv);
}

int links_need_content(const Lvm *l, STORAGED_VOL, const Link *k, struct storaged_error *err)
{
        if (!k->is_deleting)
                return 0;
        return error_set_param(
                err, -EBUSY, "snapshot",
                "volume %s:%s: " MSG(
                        DELETION_SNAPSHOT_HAS_BEGUN,
                        "the deletion of snapshot \"%s\" has begun, so it has lost its content; delete it again"),
                l->storage, vol->name, k->snap);
}

int links_find(const Lvm *l, STORAGED_VOL, const Links *all, const char *snap, const Link **ret,
               struct storaged_error *err)
{
        for (size_t i = 0; i < all->n; i++)
                if (strcmp(all->links[i].snap, snap) == 0) {
                        *ret = &all->links[i];
                        return 0;
                }
        return error_set_param(err, -ENOENT, "snapshot",
                               MSG(VOLID_HAS_NO_SNAPSHOT, "volume %s:%s has no snapshot \"%s\""), l->storage, vol->name,
                               snap);
}
