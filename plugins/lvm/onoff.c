/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Activates and deactivates volumes: the LV, and for a chain also those of its snapshots. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "common-lvm/dm.h"
#include "common-lvm/stray.h"
#include "lvm/incomplete.h"
#include "lvm/layers/chain.h"
#include "lvm/layers/layer-links.h"
#include "lvm/layers/layer.h"
#include "lvm/layers/template.h"
#include "lvm/locks/lost.h"
#include "lvm/lvm.h"

#define TRIM_USEC (5 * USEC_PER_SEC)
#define GATHER_USEC (10 * USEC_PER_SEC)

typedef struct ChainWalk {
        Lvm *l;
        uint32_t mode; /* 0: deactivate */
        struct storaged_error *err;
} ChainWalk;

static int walk_link(void *userdata, const VgLv *lv, const char *snap)
{
        ChainWalk *w = userdata;
        char name[LVM_NAME_MAX];

        (void) snap;
        (void) snprintf(name, sizeof(name), "%s", lv->name);
        return w->mode ? lvm_activate(w->l, name, w->mode, w->err) : lvm_deactivate(w->l, name, w->err);
}

/* Each trim gives a new state, so the walk begins again. */
static int find_loose(void *userdata, const VgLv *lv, const char *snap)
{
        char *last = userdata;

        (void) snap;
        if (!vg_has_tag(lv->tags, LOOSE_TAG) || strcmp(lv->name, last) <= 0)
                return 0;
        (void) snprintf(last, LVM_NAME_MAX, "%s", lv->name);
        return 1;
}

/* The guest's start waits for this, so the rest is left to the next one. */
static void trim_snapshots(Lvm *l, STORAGED_VOL)
{
        uint64_t end = now_usec() + TRIM_USEC;
        char name[LVM_NAME_MAX] = "";

        while (now_usec() < end && lvm_each_snapshot(l, vol, find_loose, name) > 0 &&
               lvm_refuse_open(l, vol->name, NULL) == 0 && lvm_cmd_check_lock(&l->cmd, NULL) == 0)
                if (lvm_refuse_open(l, name, NULL) == 0)
                        layer_trim(l, name, 0);
}

static int has_bitmaps(void *lvm, const VgLv *lv, const char *snap)
{
        (void) snap;
        return layer_has_bitmaps(lvm, lv->name);
}

/*
 * A live snapshot leaves the bitmaps in the frozen layer. libvirt begins new ones in the overlay, and plain QEMU none.
 * A tool that reads the stopped disk takes the first that it finds for the whole. The guest's start waits for this, so
 * the rest is left to the next one. The oldest layer comes first, because libvirt accepts no gap.
 */
static void gather_bitmaps(Lvm *l, STORAGED_VOL)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        uint64_t end = now_usec() + GATHER_USEC;
        AUTO(freep) Links *all = NULL;
        const Link *chain[LINKS_MAX];
        size_t n = 0;
        int r = 0;

        if (lvm_each_snapshot(l, vol, has_bitmaps, l) <= 0 || lvm_refuse_open(l, vol->name, NULL) < 0 ||
            links_read(l, vol, &all, &ignored) < 0 || all->why[0])
                return;
        for (const Link *k = links_of(all, all->on); k && n < all->n; k = links_of(all, k->on))
                chain[n++] = k;
        while (r == 0 && n > 0)
                r = layer_raise_bitmaps(l, chain[--n]->lv, vol->name, end, &ignored);
        if (r == -EBUSY) /* a crash has broken the volume's own */
                (void) chain_drop_old_bitmaps(l, all, &ignored);
        if (r == -ETIME)
                l->host->log(l->host->handle, STORAGED_LOG_WARNING,
                             "volume %s:%s still has dirty bitmaps in its snapshots: until further activations have "
                             "gathered them, back it up only while its guest runs",
                             l->storage, vol->name);
}

/* QEMU refuses to resize an image that has one. But they keep older parts from answering for the volume. */
static void drop_broken_bitmaps(Lvm *l, STORAGED_VOL)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (strcmp(vol->format, "qcow2") == 0 && layer_has_bitmaps(l, vol->name) &&
            lvm_each_snapshot(l, vol, has_bitmaps, l) == 0 && lvm_refuse_open(l, vol->name, NULL) == 0)
                (void) layer_drop_bitmaps(l, vol->name, BITMAPS_BROKEN, &ignored);
}

/* If the volume is active, so are its snapshots, with the same lock; leave them. */
static int read_link(void *userdata, const VgLv *lv, const char *snap)
{
        enum LvmHold hold = LVM_NOT_HELD;
        ChainWalk *w = userdata;
        char name[LVM_NAME_MAX];

        (void) snap;
        (void) snprintf(name, sizeof(name), "%s", lv->name);
        return lvm_hold(w->l, name, STORAGED_ACTIVATION_READ_ONLY, &hold, w->err);
}

/* Activates all snapshots of the volume, as each image depends on the older ones. */
static int activate_snapshot(Lvm *l, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        ChainWalk w = { .l = l, .err = err };
        char name[LVM_NAME_MAX];
        const VgLv *lv = NULL;
        int r = lvm_snapshot_name(vol, snap, name, err);

        if (r == 0)
                r = lvm_find(l, name, &lv, err);
        if (r == 0 && vg_has_tag(lv->tags, DELETING_TAG)) {
                Link k = { .is_deleting = true };

                (void) snprintf(k.snap, sizeof(k.snap), "%s", snap);
                return links_need_content(l, vol, &k, err);
        }
        return r == 0 ? lvm_each_snapshot(l, vol, read_link, &w) : r;
}

/* Leaves snapshots active that are still being read. */
static int drop_link(void *userdata, const VgLv *lv, const char *snap)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        ChainWalk *w = userdata;
        char name[LVM_NAME_MAX];
        DmDevice d;

        (void) snap;
        (void) snprintf(name, sizeof(name), "%s", lv->name);
        if (dm_lookup(w->l->vg, name, &d, &ignored) == 0 && d.exists)
                (void) lvm_deactivate(w->l, name, &ignored);
        return 0;
}

static int deactivate_snapshot(Lvm *l, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        ChainWalk w = { .l = l, .err = err };
        char name[LVM_NAME_MAX];
        DmDevice d = { 0 };
        int r = lvm_snapshot_name(vol, snap, name, err);

        if (r == 0)
                r = dm_lookup(l->vg, vol->name, &d, err);
        if (r < 0 || d.exists) /* the active volume depends on it */
                return r;
        r = lvm_deactivate(l, name, err);
        return r == 0 ? lvm_each_snapshot(l, vol, drop_link, &w) : r;
}

/* An LV that was named by hand stays as its administrator has activated it. Its lease alone keeps other guests away. */
static int activate_loose(Lvm *l, const char *name, struct storaged_error *err)
{
        DmDevice d = { 0 };
        int r = dm_lookup(l->vg, name, &d, err);

        if (r < 0 || (d.exists && !d.is_error && (vg_is_shared(&l->state) || d.n_open > 0)))
                return r;
        return lvm_activate(l, name, STORAGED_ACTIVATION_SHARED, err);
}

typedef struct PlainLayers {
        const Lvm *l;
        StrList names;
} PlainLayers;

static int add_plain_layer(void *userdata, const VgLv *lv, const char *snap)
{
        PlainLayers *layers = userdata;

        (void) snap;
        if (!lvm_is_plain_to_activate(layers->l, lv))
                return 1;
        strlist_append(&layers->names, lv->name);
        return 0;
}

/* Appends the LVs of a guest's disk and of its snapshots, if all are plain to activate. Returns whether it has. */
static bool list_plain_layers(Lvm *l, STORAGED_VOL, StrList *names)
{
        const VgLv *top = vg_find(&l->state, vol->name);
        PlainLayers layers = { l, STRLIST_INIT };
        bool is_plain = top && vol->vmid != 0 && !vol->is_base && add_plain_layer(&layers, top, NULL) == 0;

        if (is_plain && str_eq(vol->format, "qcow2"))
                is_plain = lvm_each_snapshot(l, vol, add_plain_layer, &layers) == 0;
        for (size_t i = 0; is_plain && i < layers.names.n; i++)
                strlist_append(names, layers.names.items[i]);
        strlist_deinit(&layers.names);
        return is_plain;
}

/* Saves a scan of the group for each snapshot. After a failure, lvm_activate() repeats the step and reports it. */
static void activate_layers_together(Lvm *l, STORAGED_VOL)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        if (list_plain_layers(l, vol, &names) && names.n > 1)
                (void) lvm_activate_together(l, &names, &(struct storaged_error) STORAGED_ERROR_INIT);
}

static int activate_volume(Lvm *l, STORAGED_VOL, const char *snap, uint32_t mode, struct storaged_error *err)
{
        ChainWalk w = { l, mode, err };
        char base[LVM_NAME_MAX];
        int r;

        if (vol->vmid == 0)
                return activate_loose(l, vol->name, err);
        if (vol->is_base && !snap)
                return template_hold(l, vol->name, err);
        if (snap)
                return activate_snapshot(l, vol, snap, err)
                               ?: template_of(l, vol->name, base) ? template_hold(l, base, err)
                                                                  : 0;
        TRY(chain_reconcile(l, vol, mode == STORAGED_ACTIVATION_EXCLUSIVE, err));
        activate_layers_together(l, vol);
        r = lvm_activate(l, vol->name, mode, err);
        if (r == 0 && strcmp(vol->format, "qcow2") == 0)
                r = lvm_each_snapshot(l, vol, walk_link, &w);
        if (r == 0 && template_of(l, vol->name, base))
                r = template_hold(l, base, err);
        if (r == 0 && mode == STORAGED_ACTIVATION_EXCLUSIVE) {
                gather_bitmaps(l, vol);
                drop_broken_bitmaps(l, vol);
                trim_snapshots(l, vol);
        }
        if (r == 0 && str_eq(vol->format, "qcow2"))
                layer_links_add(l, vol);
        return r;
}

static bool may_be_converted(const Lvm *l)
{
        char path[PATH_MAX];

        (void) snprintf(path, sizeof(path), "%s/etc/pve/priv/lock/" VG_LOCK_NAME, l->host->root);
        return access(path, F_OK) == 0;
}

/* A conversion holds the storage's lock from its check for active volumes until the new locks have started. */
static int await_conversion(Lvm *l, struct storaged_error *err)
{
        return may_be_converted(l) ? lvm_cmd_check_lock(&l->cmd, err) : 0;
}

/* A conversion that begins meanwhile may not see the device yet. Then a second activation takes its lock. */
static int activate_without_locks(Lvm *l, STORAGED_VOL, const char *snap, uint32_t mode, struct storaged_error *err)
{
        int r = await_conversion(l, err) ?: activate_volume(l, vol, snap, mode, err);

        if (r == 0)
                r = await_conversion(l, err) ?: vg_refresh(&l->state, &l->cmd, l->vg, err);
        return r == 0 && vg_is_shared(&l->state) ? activate_volume(l, vol, snap, mode, err) : r;
}

/*
 * Only creates the devices. Each volume's own call then finds them as it would after an interrupted activation, makes
 * its checks and repairs, and needs no command of LVM.
 */
int lvm_prepare_activations(void *self, const struct storaged_volname *const *vols, size_t n,
                            struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        Lvm *l = self;

        strlist_deinit(&l->prepared);
        TRY(vg_reload(&l->state, &l->cmd, l->vg, err));
        if (may_be_converted(l))
                return 0;
        for (size_t i = 0; i < n; i++) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;

                if (stray_refuse_activation(l, vols[i]->name, &ignored) < 0 ||
                    lvm_refuse_missed_copy(l, vols[i]->name, &ignored) < 0 ||
                    incomplete_refuse_unguarded(l, vols[i]->name, &ignored) < 0)
                        continue;
                if (list_plain_layers(l, vols[i], &names))
                        strlist_append(&l->prepared, vols[i]->name);
        }
        TRY(lvm_activate_together(l, &names, err));
        return lvm_fault(l, "batch.activated", err);
}

/* Removes the volume from the last batch. Returns whether it was there. */
static bool take_prepared(Lvm *l, const char *name)
{
        for (size_t i = 0; i < l->prepared.n; i++) {
                if (!str_eq(l->prepared.items[i], name))
                        continue;
                l->prepared.items[i][0] = '\0'; /* the next batch frees the list */
                return true;
        }
        return false;
}

static int check_and_activate(Lvm *l, STORAGED_VOL, const char *snap, uint32_t mode, struct storaged_error *err)
{
        int r = vg_reload(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = stray_refuse_activation(l, vol->name, err);
        if (r == 0)
                r = incomplete_refuse_unguarded(l, vol->name, err);
        if (r == 0)
                r = lvm_refuse_missed_copy(l, vol->name, err);
        if (r < 0)
                return r;
        l->cmd.asks_for_lock = true;
        r = vg_is_shared(&l->state) ? activate_volume(l, vol, snap, mode, err)
                                    : activate_without_locks(l, vol, snap, mode, err);
        l->cmd.asks_for_lock = false;
        return r;
}

int lvm_activate_volume(void *self, STORAGED_VOL, const char *snap, uint32_t mode, struct storaged_error *err)
{
        Lvm *l = self;
        const bool was_prepared = take_prepared(l, vol->name);
        const int r = check_and_activate(l, vol, snap, mode, err);

        /* After a refusal, the daemon gives the lease back, so the batch's devices must not stay. */
        if (r < 0 && was_prepared)
                (void) lvm_deactivate_volume(l, vol, NULL, &(struct storaged_error) STORAGED_ERROR_INIT);
        return r;
}

int lvm_deactivate_volume(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        Lvm *l = self;
        ChainWalk w = { l, 0, err };
        char base[LVM_NAME_MAX];
        int r;

        if (!dm_is_present())
                return 0;
        r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        if (r < 0)
                return lost_deactivate(l, vol, snap, r, err);
        if (vol->is_base)
                return template_let_go(l, vol->name, err);
        r = snap ? deactivate_snapshot(l, vol, snap, err) : lvm_deactivate(l, vol->name, err);
        if (r == 0 && !snap)
                r = lvm_each_snapshot(l, vol, walk_link, &w);
        if (r == 0 && !snap && str_eq(vol->format, "qcow2"))
                layer_links_remove(l, vol->name);
        if (r == 0 && template_of(l, vol->name, base))
                (void) template_let_go(l, base, NULL); /* others may read it */
        return r;
}
