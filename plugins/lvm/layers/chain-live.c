/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The steps of common/chain-step.c on LVs. An LV keeps its device and its lock when it is renamed, so QEMU notices
 * nothing. Two steps can be left half done, and first tag the snapshot's LV:
 *
 * MERGED_TAG: the guest writes to this snapshot; the overlay with that UUID is outdated. Whoever finds the tag removes
 * the overlay and gives the snapshot the volume's name.
 * RENAMED_TAG: the header above this snapshot may still have its old name. QEMU rewrites it; if it never does, we do
 * once the guest has stopped.
 */
#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "base/blockdev.h"
#include "base/try.h"
#include "common-lvm/owner.h"
#include "common/chain-step.h"
#include "common/open-files.h"
#include "common/qemu-img.h"
#include "lvm/layers/chain.h"
#include "lvm/layers/replace.h"
#include "lvm/layers/template.h"
#include "lvm/places.h"
#include "lvm/space.h"

#define MERGED_TAG "storaged-merged/"   /* + the UUID of the overlay */
#define RENAMED_TAG "storaged-renamed/" /* + the snapshot's old name */

/* --- tags */

typedef struct Tagged {
        const char *prefix;
        char lv[LVM_NAME_MAX], value[LVM_NAME_MAX];
} Tagged;

static int match_tag(void *userdata, const VgLv *lv, const char *snap)
{
        Tagged *t = userdata;

        (void) snap;
        if (!layer_get_tag(lv, t->prefix, t->value))
                return 0;
        (void) snprintf(t->lv, sizeof(t->lv), "%s", lv->name);
        return 1;
}

/* Searches the volume and its snapshots. */
static bool find_tag(Lvm *l, STORAGED_VOL, Tagged *t)
{
        return match_tag(t, vg_find(&l->state, vol->name), NULL) || lvm_each_snapshot(l, vol, match_tag, t);
}

/* `option`: addtag or deltag. */
static int change_tag(Lvm *l, const char *option, const Tagged *t, struct storaged_error *err)
{
        return layer_change(l, t->lv, err, "--%s %s%s", option, t->prefix, t->value);
}

/* --- finishing what is half done */

/* The snapshot becomes the volume: it loses its time, and QEMU may have grown it. */
static int promote(Lvm *l, STORAGED_VOL, const char *lv, struct storaged_error *err)
{
        Tagged time = { .prefix = SNAPSHOT_TAG };
        uint64_t bytes = 0;
        int r = match_tag(&time, vg_find(&l->state, lv), NULL) ? change_tag(l, "deltag", &time, err) : 0;

        if (r == 0 && lvm_qcow2_size(l, lv, &bytes, NULL) == 0)
                r = lvm_note_size(l, lv, bytes, err);
        if (r == 0 && layer_is_thin(l, lv))
                r = layer_change(l, lv, err, "--deltag " DELETING_TAG " --deltag " LOOSE_TAG);
        return r < 0 ? r : layer_rename(l, lv, vol->name, err);
}

/* The tag of a finished step. While a LUN is missing it stays, so that the guest can start. */
static int drop_tag(Lvm *l, const Tagged *t, struct storaged_error *err)
{
        return l->cmd.lacks_device ? 0 : change_tag(l, "deltag", t, err);
}

static int finish_merge(Lvm *l, STORAGED_VOL, Tagged *t, struct storaged_error *err)
{
        const VgLv *top = vg_find(&l->state, vol->name);
        int r = 0;

        if (top && strcmp(top->uuid, t->value) != 0) /* only the tag is left */
                return drop_tag(l, t, err);
        if (top)
                r = lvm_refuse_open(l, vol->name, err);
        if (r == 0 && top)
                r = lvm_discard(l, vol->name, err);
        if (r == 0)
                r = lvm_fault(l, "chain.removed", err);
        if (r == 0)
                r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        if (r == 0)
                r = promote(l, vol, t->lv, err);
        if (r == 0)
                r = lvm_fault(l, "chain.promoted", err);
        (void) snprintf(t->lv, sizeof(t->lv), "%.*s", LVM_NAME_MAX - 1, vol->name);
        if (r < 0)
                return r;
        return change_tag(l, "deltag", t, err);
}

/* Corrects the headers that name `old`. Returns how many are left, as QEMU has them open. */
static int redirect(Lvm *l, STORAGED_VOL, const Links *all, const char *old, const char *new,
                    struct storaged_error *err)
{
        int r = 0, n_open = 0;

        for (size_t i = 0; r == 0 && i <= all->n; i++) {
                const char *child = i < all->n ? all->links[i].lv : vol->name;

                if (!str_eq(i < all->n ? all->links[i].on : all->on, old))
                        continue;
                if (lvm_refuse_open(l, child, NULL) < 0)
                        n_open++;
                else
                        r = layer_set_backing(l, child, new, err);
        }
        if (r != 0)
                return r;
        return n_open;
}

static int finish_rename(Lvm *l, STORAGED_VOL, const Tagged *t, struct storaged_error *err)
{
        AUTO(freep) Links *all = NULL;
        char old[LVM_NAME_MAX];
        int r = lvm_snapshot_name(vol, t->value, old, err);

        if (r == 0)
                r = links_read(l, vol, &all, err);
        if (r == 0 && !str_eq(old, t->lv) && layer_has_tag(l, t->lv, DELETING_TAG))
                r = layer_change(l, t->lv, err, "--deltag " DELETING_TAG);
        if (r == 0 && !vg_find(&l->state, old))
                r = redirect(l, vol, all, old, t->lv, err);
        if (r > 0)
                return 0; /* QEMU may still do it */
        if (r < 0)
                return r;
        return drop_tag(l, t, err);
}

int chain_settle_steps(Lvm *l, STORAGED_VOL, bool may_write, struct storaged_error *err)
{
        Tagged merged = { .prefix = MERGED_TAG }, renamed = { .prefix = RENAMED_TAG };
        const VgLv *top = vg_find(&l->state, vol->name);
        bool has_merged = find_tag(l, vol, &merged);
        int r = 0;

        if (!may_write && has_merged && (!top || strcmp(top->uuid, merged.value) == 0))
                return error_set(err, -EBUSY,
                                 "volume %s:%s: the deletion of a snapshot was interrupted; activate it on a single "
                                 "node to finish it",
                                 l->storage, vol->name);
        if (may_write && has_merged)
                r = finish_merge(l, vol, &merged, err);
        if (r == 0 && may_write && find_tag(l, vol, &renamed))
                r = finish_rename(l, vol, &renamed, err);
        return r;
}

/* --- what there is */

static int find_holder(Lvm *l, const OpenFiles *open, const char *lv, struct storaged_error *err)
{
        char path[PATH_MAX];
        int r = lvm_device_path(l, lv, path, sizeof(path), err);

        if (r == 0)
                r = open_files_query(open, path, err);
        if (r < 0 || r == HOLDER_WRITER)
                return r;
        /* This waits for udev, which reads each device that QEMU has just closed. */
        return lvm_refuse_open(l, lv, NULL) < 0 ? HOLDER_READER : HOLDER_NONE;
}

typedef struct Survey {
        Lvm *l;
        OpenFiles open;
        LiveChain *chain;
        struct storaged_error *err;
} Survey;

static int survey_lv(void *userdata, const VgLv *lv, const char *name)
{
        Survey *s = userdata;
        LiveImage *image = &s->chain->images[s->chain->n];
        int r = s->chain->n <= CHAIN_MAX ? find_holder(s->l, &s->open, lv->name, s->err) : -EMLINK;

        if (r < 0)
                return r;
        (void) snprintf(image->name, sizeof(image->name), "%s", name);
        image->holder = (enum HolderState) r;
        s->chain->n++;
        return 0;
}

static int add_header(Lvm *l, STORAGED_VOL, const Links *all, LiveImage *image, struct storaged_error *err)
{
        const Link *k = NULL;
        int r = chain_is_top(image->name) ? 0 : links_find(l, vol, all, image->name, &k, err);
        const char *on = k ? k->on : all->on;

        if (r < 0)
                return r;
        image->bytes = k ? k->bytes : all->bytes;
        if ((k ? k->is_sound : all->bytes > 0) &&
            (!on[0] || str_eq(on, all->base) || chain_is_snapshot_of(on, vol->name, image->on)))
                return 0;
        return error_set(err, -EIO, "volume %s:%s: nothing was changed, because its image \"%s\" is damaged: %s",
                         l->storage, vol->name, image->name, all->why[0] ? all->why : "it is based on another volume");
}

/* The headers are read last, as finding the holders flushes them. */
static int survey(Lvm *l, STORAGED_VOL, LiveChain *c, Links **ret, struct storaged_error *err)
{
        Survey s = { .l = l, .chain = c, .err = err };
        const VgLv *top = vg_find(&l->state, vol->name);
        int r = open_files_read(&s.open, err);

        c->volume = vol->volname;
        if (r == 0 && top)
                r = survey_lv(&s, top, STORAGED_CHAIN_TOP);
        if (r == 0)
                r = lvm_each_snapshot(l, vol, survey_lv, &s);
        open_files_deinit(&s.open);
        if (r == 0)
                r = links_read(l, vol, ret, err);
        for (size_t i = 0; r == 0 && i < c->n; i++)
                r = add_header(l, vol, *ret, &c->images[i], err);
        return r;
}

/* --- the kernel's read-only flag */

typedef struct Protection {
        Lvm *l;
        OpenFiles open;
        bool has_open, for_merge;
        struct storaged_error *err;
} Protection;

static void set_read_only(const Lvm *l, const char *lv, bool is_read_only)
{
        char path[PATH_MAX];

        if (lvm_device_path(l, lv, path, sizeof(path), NULL) == 0)
                (void) blockdev_set_read_only(path, is_read_only); /* a write that fails for it says so */
}

static int protect_snapshot(void *userdata, const VgLv *lv, const char *snap)
{
        Protection *p = userdata;
        DmDevice d;
        int r = dm_lookup(p->l->vg, lv->name, &d, p->err);

        (void) snap;
        if (r < 0 || !d.exists || d.is_read_only || vg_has_tag(lv->tags, DELETING_TAG))
                return r;
        if (d.n_open > 0) {
                r = p->has_open ? 0 : open_files_read(&p->open, p->err);
                p->has_open = true;
                r = r ?: find_holder(p->l, &p->open, lv->name, p->err);
        }
        if (r >= 0 && r != HOLDER_WRITER)
                set_read_only(p->l, lv->name, true);
        return MIN(r, 0);
}

int chain_protect(Lvm *l, STORAGED_VOL, struct storaged_error *err)
{
        Protection p = { .l = l, .err = err };
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err) ?: lvm_each_snapshot(l, vol, protect_snapshot, &p);

        open_files_deinit(&p.open);
        return r;
}

static int unprotect_snapshot(void *userdata, const VgLv *lv, const char *snap)
{
        const Protection *p = userdata;
        DmDevice d;

        (void) snap;
        if (dm_lookup(p->l->vg, lv->name, &d, NULL) == 0 && d.is_read_only &&
            (p->for_merge || lvm_refuse_open(p->l, lv->name, NULL) == 0))
                set_read_only(p->l, lv->name, false);
        return 0;
}

void chain_unprotect(Lvm *l, STORAGED_VOL, bool for_merge)
{
        (void) lvm_each_snapshot(l, vol, unprotect_snapshot, &(Protection) { l, .for_merge = for_merge });
}

/* --- the steps */

static int drop_top(Lvm *l, STORAGED_VOL, const Links *all, struct storaged_error *err)
{
        Tagged t = { .prefix = MERGED_TAG };

        (void) snprintf(t.lv, sizeof(t.lv), "%s", all->on);
        (void) snprintf(t.value, sizeof(t.value), "%s", vg_find(&l->state, vol->name)->uuid);
        TRY(change_tag(l, "addtag", &t, err));
        TRY(lvm_fault(l, "chain.tagged", err));
        return finish_merge(l, vol, &t, err);
}

static int rename_snapshot(Lvm *l, STORAGED_VOL, const char *lv, const struct storaged_chain_spec *spec,
                           struct storaged_error *err)
{
        Tagged t = { .prefix = RENAMED_TAG };
        char to[LVM_NAME_MAX];
        int r = lvm_snapshot_name(vol, spec->target, to, err) ?: lvm_forget(l, to, err);

        (void) snprintf(t.lv, sizeof(t.lv), "%s", lv);
        (void) snprintf(t.value, sizeof(t.value), "%s", spec->image);
        if (r == 0)
                r = change_tag(l, "addtag", &t, err);
        if (r == 0)
                r = lvm_fault(l, "chain.tagged", err);
        r = r ?: layer_rename(l, lv, to, err);
        return r < 0 || !layer_is_thin(l, to) ? r : chain_settle_steps(l, vol, true, err);
}

static int resize_top(Lvm *l, STORAGED_VOL, const Links *all, uint64_t bytes, struct storaged_error *err)
{
        uint64_t promised = MAX(all->bytes, layer_get_size(vg_find(&l->state, vol->name)));

        TRY(space_may_promise(l, vol->name, bytes - MIN(bytes, promised), err));
        return layer_allow_size(l, vol->name, bytes, err);
}

/*
 * QEMU has committed a snapshot into its parent if the chain now passes by it: lvm_prepare_merge() has left the parent
 * no other child. Branches that QEMU does not know still name the snapshot.
 */
static int follow_commit(Lvm *l, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        AUTO(freep) Links *all = NULL;
        AUTO(freep) LiveChain *c = calloc(1, sizeof(*c));
        const Link *k = NULL, *parent;
        int r = c ? survey(l, vol, c, &all, err) : error_set(err, -ENOMEM, "out of memory");

        if (r != 0 || all->why[0] || links_find(l, vol, all, snap, &k, NULL) < 0)
                return r;
        parent = links_of(all, k->on);
        if (parent && parent->is_deleting && links_above(all, parent->lv, vol->name) &&
            !links_above(all, k->lv, vol->name))
                r = redirect(l, vol, all, k->lv, parent->lv, err);
        return MIN(r, 0);
}

static int replace_child(Lvm *l, STORAGED_VOL, const char *heir, const char *child, struct storaged_error *err)
{
        char lv[LVM_NAME_MAX];

        if (chain_is_top(child)) {
                (void) thin_fit(l, vol->name, heir, NULL); /* else its rename restores the device's size */
                TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
                return replace_swap(l, vol, vol->name, heir, err);
        }
        TRY(lvm_snapshot_name(vol, child, lv, err));
        return replace_swap(l, vol, lv, heir, err);
}

static int trim_snapshot(Lvm *l, const char *lv, struct storaged_error *err)
{
        AUTO(open_files_deinit) OpenFiles open = { 0 };
        int r = open_files_read(&open, err) ?: find_holder(l, &open, lv, err);

        if (r == HOLDER_READER)
                layer_trim(l, lv, 0);
        return MIN(r, 0);
}

static bool keeps_chain(uint32_t step)
{
        return step == STORAGED_CHAIN_SETTLE || step == STORAGED_CHAIN_PURGE;
}

/* Those steps, after chain_settle(). An overlay whose creation was interrupted is not active yet. */
static int tend(Lvm *l, STORAGED_VOL, const struct storaged_chain_spec *spec, struct storaged_error *err)
{
        enum LvmHold hold = LVM_NOT_HELD;
        char lv[LVM_NAME_MAX];
        int r;

        if (chain_is_top(spec->image)) {
                r = lvm_hold(l, vol->name, STORAGED_ACTIVATION_EXCLUSIVE, &hold, err);
                if (r == 0)
                        chain_drop_unused(l, vol->name);
                return r;
        }
        TRY(lvm_snapshot_name(vol, spec->image, lv, err));
        return trim_snapshot(l, lv, err);
}

static int take_step(Lvm *l, STORAGED_VOL, Links *all, const struct storaged_chain_spec *spec,
                     struct storaged_error *err)
{
        char lv[LVM_NAME_MAX];
        int r = chain_is_top(spec->image) ? 0 : lvm_snapshot_name(vol, spec->image, lv, err);

        if (r < 0)
                return r;
        if (chain_is_top(spec->image))
                return spec->step == STORAGED_CHAIN_DROP ? drop_top(l, vol, all, err)
                                                         : resize_top(l, vol, all, spec->bytes, err);
        if (spec->step == STORAGED_CHAIN_ADD)
                return chain_add_overlay(l, vol, all, spec->image, true, err);
        if (spec->step == STORAGED_CHAIN_DROP)
                return replace_drop(l, vol, lv, err);
        if (spec->step == STORAGED_CHAIN_REPLACE)
                return replace_child(l, vol, lv, spec->target, err);
        if (spec->step == STORAGED_CHAIN_RESIZE)
                return layer_allow_size(l, lv, spec->bytes, err);
        return chain_is_top(spec->target) ? promote(l, vol, lv, err) : rename_snapshot(l, vol, lv, spec, err);
}

static int begin(Lvm *l, STORAGED_VOL, struct storaged_error *err)
{
        if (strcmp(vol->format, "qcow2") != 0)
                return error_set(err, -EOPNOTSUPP, "volume \"%s\" is raw: on lvm only qcow2 volumes have a chain",
                                 vol->name);
        return vg_refresh(&l->state, &l->cmd, l->vg, err);
}

int lvm_step_chain(void *self, STORAGED_VOL, const struct storaged_chain_spec *spec, struct storaged_error *err)
{
        Lvm *l = self;
        AUTO(freep) LiveChain *c = calloc(1, sizeof(*c));
        AUTO(freep) Links *all = NULL;
        int r;

        r = c ? begin(l, vol, err) : error_set(err, -ENOMEM, "out of memory");
        if (r == 0)
                r = template_refuse(l, vol, err) ?: owner_need_certain(l, vol->name, err);
        if (r == 0)
                r = chain_settle(l, vol, true, err);
        if (r == 0 && keeps_chain(spec->step))
                return tend(l, vol, spec, err);
        if (r == 0 && spec->step == STORAGED_CHAIN_DROP && layer_is_thin(l, vol->name))
                r = follow_commit(l, vol, spec->image, err);
        if (r == 0)
                r = survey(l, vol, c, &all, err);
        if (r == 0)
                r = chain_step_judge(c, spec, err);
        if (r == 0)
                r = lvm_before(l, "chain.before", err);
        if (r == 0)
                r = take_step(l, vol, all, spec, err);
        if (r >= 0)
                r = lvm_fault(l, "chain.done", err);
        if (r < 0 || spec->step != STORAGED_CHAIN_ADD)
                return r;
        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        return lvm_activate(l, vol->name, STORAGED_ACTIVATION_EXCLUSIVE, err); /* for QEMU to open */
}

/* The guest is paused meanwhile, so this runs no command of LVM. */
int chain_bypass_top(Lvm *l, const char *volume, const char *paused_at, struct storaged_error *err)
{
        struct storaged_volname vol = { .size = sizeof(vol) };
        AUTO(open_files_deinit) OpenFiles open = { 0 };
        char snap[LVM_NAME_MAX];
        ImageInfo top;

        TRY(l->host->parse_volname(l->host->handle, volume ?: "", &vol, err) ?: open_files_read(&open, err));
        if (places_read_header(l, NULL, vol.name, &top) < 0 || !chain_is_snapshot_of(top.backing, vol.name, snap) ||
            find_holder(l, &open, top.backing, err) != HOLDER_WRITER)
                return error_set(err, -EBUSY, "volume %s:%s: no guest writes to its newest snapshot", l->storage,
                                 vol.name);
        if (paused_at) /* else it keeps that room */
                (void) thin_shorten(l, vol.name, top.backing, strtoull(paused_at, NULL, 10), NULL);
        return layer_empty(l, vol.name, err);
}

int lvm_list_chain(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, struct storaged_error *err)
{
        Lvm *l = self;
        AUTO(freep) Links *all = NULL;
        struct storaged_snapshot row = { .size = sizeof(row), .name = STORAGED_CHAIN_TOP };
        const VgLv *lv = NULL;
        int r = begin(l, vol, err);

        if (r == 0)
                r = lvm_find(l, vol->name, &lv, err);
        if (r == 0)
                r = links_read(l, vol, &all, err);
        if (r == 0)
                r = links_need_sound(l, vol, all, err);
        if (r < 0)
                return r;
        chain_unprotect(l, vol, false); /* a manager that opens each layer itself may open them for writing */
        row.bytes = all->bytes;
        for (const Link *k = links_of(all, all->on);; k = links_of(all, k->on)) {
                row.parent = k ? k->snap : NULL;
                r = fn(userdata, &row);
                if (r != 0 || !k)
                        return r;
                row.name = k->snap;
                row.bytes = k->bytes;
                if (thin_is(lv))
                        row.n_children = (uint32_t) links_users(all, k->lv, vol->name, &(const char *) { NULL });
        }
}
