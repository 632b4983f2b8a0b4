/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Computes the space figures of thin volumes. The promised (maximum) and allocated sizes come from LVM's metadata.
 *
 * Used space has to be counted in the images, which takes one read per 8 GiB. That must not keep the worker from its
 * other duty of extending disks. So each call measures only briefly, and the next call continues. An image counts as
 * fully used until it has been measured.
 */
#include "lvm/space.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "lvm/layers/layer.h"
#include "lvm/layers/template.h"
#include "lvm/places.h"

#define MOMENT_USEC (100 * USEC_PER_MSEC)
#define GROUP_AGE_USEC (60 * USEC_PER_SEC)

typedef struct Measured {
        char uuid[VG_UUID_BYTES];
        uint64_t used, usec; /* the used bytes, and when they were measured (0: never) */
        uint64_t bytes;      /* the disk's virtual size according to its header, or 0 */
} Measured;

typedef struct Usage {
        uint64_t number; /* identifies the version of l->state (LVM's metadata) that these figures belong to */
        Measured *lvs;   /* one for each LV, in the same order as in l->state */
        size_t n, next;
        Places places; /* where the LVs are on the physical volumes; read on first use */
} Usage;

void space_deinit(Lvm *l)
{
        if (!l->usage)
                return;
        places_deinit(&l->usage->places);
        free(l->usage->lvs);
        free(TAKE(l->usage));
}

static int by_uuid(const void *a, const void *b)
{
        return strcmp(((const Measured *) a)->uuid, ((const Measured *) b)->uuid);
}

/*
 * Updates the cache of used space to the LVs that l->state has now, and keeps the existing measurements. Returns NULL
 * if memory is short.
 */
static Usage *follow_state(Lvm *l)
{
        Usage *u = l->usage = l->usage ?: xcalloc(1, sizeof(*u));
        Measured *lvs;

        if (!u || (u->lvs && u->number == l->state.number))
                return u;
        lvs = calloc(l->state.n_lvs + 1, sizeof(*lvs));
        if (!lvs)
                return NULL;
        if (u->lvs)
                qsort(u->lvs, u->n, sizeof(*lvs), by_uuid);
        for (size_t i = 0; i < l->state.n_lvs; i++) {
                const Measured *old;

                (void) snprintf(lvs[i].uuid, sizeof(lvs[i].uuid), "%s", l->state.lvs[i].uuid);
                old = u->lvs ? bsearch(&lvs[i], u->lvs, u->n, sizeof(*lvs), by_uuid) : NULL;
                if (old)
                        lvs[i] = *old;
        }
        places_deinit(&u->places);
        free(u->lvs);
        *u = (Usage) { .number = l->state.number, .lvs = lvs, .n = l->state.n_lvs, .next = u->next };
        return u;
}

/*
 * Measures the used space of each thin layer that was last measured more than `age_usec` ago. If `volume` is not NULL,
 * only its layers are measured.
 */
static void measure(Lvm *l, const char *volume, uint64_t age_usec)
{
        uint64_t now = now_usec(), end = 0;
        Usage *u = follow_state(l);

        if (!u)
                return;
        for (size_t k = 0; k < u->n && (end == 0 || now < end); k++) {
                size_t i = u->next++ % u->n;
                const VgLv *lv = &l->state.lvs[i];
                Measured *m = &u->lvs[i];
                const bool is_fresh = m->usec && now - m->usec < age_usec;
                ImageInfo image;

                if (is_fresh || !thin_is(lv) || unfinished_is(lv))
                        continue;
                if (volume && !layer_is_of(lv, volume))
                        continue;
                if (!u->places.items && places_read(l, false, &u->places, NULL) < 0)
                        return;
                end = end ?: now_usec() + MOMENT_USEC;
                if (places_read_used(l, &u->places, lv, &m->used) < 0)
                        m->used = UINT64_MAX;
                m->bytes = places_read_header(l, &u->places, lv->name, &image) < 0 ? 0 : image.bytes;
                m->usec = now = now_usec();
        }
}

uint64_t space_used_now(const Lvm *l, const char *name)
{
        const VgLv *lv = vg_find(&l->state, name);
        uint64_t used = 0;

        return lv && places_read_used(l, NULL, lv, &used) < 0 ? lv->bytes : used;
}

/* --- adding up the space of layers, volumes and the whole group */

/* The size that the LV may reach. Only the top layer of a thin disk grows. */
static uint64_t promised_by(const VgLv *lv)
{
        return thin_is(lv) && str_skip(lv->name, "vm-") ? MAX(lv->bytes, layer_get_size(lv)) : lv->bytes;
}

static const Measured *find_measured(const Lvm *l, const VgLv *lv)
{
        const Usage *u = l->usage;
        const bool is_current = u && u->lvs && u->number == l->state.number;

        return lv && is_current ? &u->lvs[lv - l->state.lvs] : NULL;
}

struct storaged_space space_of_layer(const Lvm *l, const VgLv *lv)
{
        const Measured *m = find_measured(l, lv);

        return (struct storaged_space) { promised_by(lv), lv->bytes,
                                         m && m->usec ? MIN(m->used, lv->bytes) : lv->bytes };
}

static bool has_thin(const Lvm *l)
{
        for (size_t i = 0; i < l->state.n_lvs; i++)
                if (thin_is(&l->state.lvs[i]))
                        return true;
        return false;
}

static struct storaged_space sum_group(const Lvm *l)
{
        uint64_t taken = l->state.bytes - l->state.free;
        struct storaged_space sum = { taken, taken, taken };

        for (size_t i = 0; i < l->state.n_lvs; i++) {
                struct storaged_space one = space_of_layer(l, &l->state.lvs[i]);

                sum.promised += one.promised - one.allocated;
                sum.used -= one.allocated - one.used;
        }
        return sum;
}

struct storaged_space space_of_group(Lvm *l)
{
        if (!l->is_thin && !has_thin(l))
                return (struct storaged_space) { 0 };
        measure(l, NULL, GROUP_AGE_USEC);
        return sum_group(l);
}

typedef struct Sum {
        const Lvm *l;
        struct storaged_space space;
} Sum;

static int add_layer(void *userdata, const VgLv *lv, const char *snap)
{
        Sum *sum = userdata;
        struct storaged_space one = space_of_layer(sum->l, lv);

        (void) snap;
        sum->space.promised += one.promised;
        sum->space.allocated += one.allocated;
        sum->space.used += one.used;
        return 0;
}

static struct storaged_space sum_volume(Lvm *l, STORAGED_VOL)
{
        Sum sum = { .l = l };

        if (layer_is_thin(l, vol->name)) {
                (void) add_layer(&sum, vg_find(&l->state, vol->name), NULL);
                (void) lvm_each_snapshot(l, vol, add_layer, &sum);
        }
        return sum.space;
}

struct storaged_space space_of_volume(Lvm *l, STORAGED_VOL)
{
        if (layer_is_thin(l, vol->name))
                measure(l, vol->name, 0);
        return sum_volume(l, vol);
}

int space_may_promise(const Lvm *l, const char *name, uint64_t bytes, struct storaged_error *err)
{
        uint64_t limit = (l->state.bytes >> 10) * l->thin_overcommit / 100 << 10,
                 promised = limit ? sum_group(l).promised : 0;

        if (limit == 0 || bytes == 0 || promised + bytes <= limit)
                return 0;
        return error_set(err, -ENOSPC,
                         MSG(STORAGE_VOLUME_NEEDS_PROMISE_MIB,
                             "storage \"%s\": volume %s needs a promise of %" PRIu64 " MiB, but %" PRIu64
                             " MiB are promised, and thin-overcommit allows %" PRIu64
                             " MiB (%u%%); free volumes, extend the group, or raise the limit"),
                         l->storage, name, bytes >> 20, promised >> 20, limit >> 20, l->thin_overcommit);
}

/* --- adding space figures to volume listings */

typedef struct Listing {
        Lvm *l;
        storaged_volume_fn fn;
        void *userdata;
        ImageInfo image; /* the image's header if a single volume is listed; else zeroed */
} Listing;

static int complete_row(void *userdata, const struct storaged_volume *plain)
{
        const Listing *to = userdata;
        char base[LVM_NAME_MAX], volname[STORAGED_VOLNAME_MAX];
        struct storaged_volume row = *plain;
        struct storaged_volname vol;
        const Measured *measured;
        Lvm *l = to->l;

        vol.size = sizeof(vol);
        if (!str_eq(row.format, "qcow2") || l->host->parse_volname(l->host->handle, row.volname, &vol, NULL) < 0)
                return to->fn(to->userdata, plain);
        row.space = sum_volume(l, &vol);
        measured = find_measured(l, vg_find(&l->state, vol.name));
        if (to->image.bytes)
                row.bytes = MAX(row.bytes, to->image.bytes);
        else if (measured)
                row.bytes = MAX(row.bytes, measured->bytes);
        row.is_encrypted = to->image.is_encrypted;
        row.has_data_file = to->image.has_data_file;
        row.has_bitmaps = to->image.has_bitmaps;
        row.cluster_bytes = to->image.cluster_bytes;
        if (template_of(l, lvm_get_present_name(l, vol.name), base)) {
                template_name_clone(base, vol.name, volname);
                row.volname = volname;
                row.parent = base;
        }
        return to->fn(to->userdata, &row);
}

int space_list(void *self, const struct storaged_list_filter *filter, storaged_volume_fn fn, void *userdata,
               struct storaged_error *err)
{
        Lvm *l = self;

        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        if (has_thin(l))
                measure(l, NULL, 0);
        return lvm_list(l, filter, complete_row, &(Listing) { l, fn, userdata }, err);
}

int space_list_stamp(void *self, uint64_t *ret, struct storaged_error *err)
{
        TRY(lvm_list_stamp(self, ret, err));
        if (has_thin(self))
                *ret = 0;
        return 0;
}

/*
 * Reads an image's header, because QEMU enlarges an image without telling LVM. *ret stays as it is if the header can't
 * be read.
 */
static void read_header(Lvm *l, const char *name, ImageInfo *ret)
{
        Usage *u = follow_state(l);

        if (places_read_header(l, NULL, name, ret) >= 0 || !u)
                return;
        if (u->places.items || places_read(l, false, &u->places, NULL) == 0)
                (void) places_read_header(l, &u->places, name, ret);
}

int space_stat(void *self, STORAGED_VOL, storaged_volume_fn fn, void *userdata, struct storaged_error *err)
{
        Lvm *l = self;
        Listing listing = { l, fn, userdata };

        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        if (layer_is_thin(l, vol->name))
                measure(l, vol->name, 0);
        if (str_eq(vol->format, "qcow2") && vg_find(&l->state, vol->name))
                read_header(l, vol->name, &listing.image);
        return lvm_stat(l, vol, complete_row, &listing, err);
}
