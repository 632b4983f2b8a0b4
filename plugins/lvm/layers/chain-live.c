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

#include "base/alloc.h"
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

/* --- finding and changing the LV tags that mark an unfinished step */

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

/* Searches the volume and its snapshots for a tag that begins with t->prefix. */
static bool find_tag(Lvm *l, STORAGED_VOL, Tagged *t)
{
        return match_tag(t, vg_find(&l->state, vol->name), NULL) || lvm_each_snapshot(l, vol, match_tag, t);
}

/* Adds or deletes the tag. `option` is "addtag" or "deltag". */
static int change_tag(Lvm *l, const char *option, const Tagged *t, struct storaged_error *err)
{
        return layer_change(l, t->lv, err, "--%s %s%s", option, t->prefix, t->value);
}

/* --- finishing an interrupted merge or rename */

/*
 * Turns a snapshot into the volume: drops its creation time, records its size, which QEMU may have changed, and renames
 * it.
 */
static int promote(Lvm *l, STORAGED_VOL, const char *lv, struct storaged_error *err)
{
        Tagged time = { .prefix = SNAPSHOT_TAG };
        uint64_t bytes = 0;

        if (match_tag(&time, vg_find(&l->state, lv), NULL))
                TRY(change_tag(l, "deltag", &time, err));
        if (lvm_qcow2_size(l, lv, &bytes, NULL) == 0)
                TRY(lvm_note_size(l, lv, bytes, err));
        if (layer_is_thin(l, lv))
                TRY(layer_change(l, lv, err, "--deltag " DELETING_TAG " --deltag " LOOSE_TAG));
        return layer_rename(l, lv, vol->name, err);
}

/*
 * Removes the LV tag that marked a chain change as unfinished. While a LUN of the group is missing, the tag is left in
 * place without an error, so that the guest can start.
 */
static int drop_tag(Lvm *l, const Tagged *t, struct storaged_error *err)
{
        return l->cmd.lacks_device ? 0 : change_tag(l, "deltag", t, err);
}

static int finish_merge(Lvm *l, STORAGED_VOL, Tagged *t, struct storaged_error *err)
{
        const VgLv *top = vg_find(&l->state, vol->name);

        /* the overlay has been replaced already, so only the tag remains to be removed */
        if (top && strcmp(top->uuid, t->value) != 0)
                return drop_tag(l, t, err);
        if (top) {
                TRY(lvm_refuse_open(l, vol->name, err));
                TRY(lvm_discard(l, vol->name, err));
        }
        TRY(lvm_fault(l, "chain.removed", err));
        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        TRY(promote(l, vol, t->lv, err));
        TRY(lvm_fault(l, "chain.promoted", err));
        (void) snprintf(t->lv, sizeof(t->lv), "%.*s", LVM_NAME_MAX - 1, vol->name);
        return change_tag(l, "deltag", t, err);
}

/*
 * Changes the backing file from `old` to `new` in each header that names it. Returns how many headers were skipped
 * because QEMU has them open.
 */
static int redirect(Lvm *l, STORAGED_VOL, const Links *all, const char *old, const char *new,
                    struct storaged_error *err)
{
        int n_open = 0;

        for (size_t i = 0; i <= all->n; i++) {
                const char *child = i < all->n ? all->links[i].lv : vol->name;

                if (!str_eq(i < all->n ? all->links[i].on : all->on, old))
                        continue;
                if (lvm_refuse_open(l, child, NULL) < 0)
                        n_open++;
                else
                        TRY(layer_set_backing(l, child, new, err));
        }
        return n_open;
}

static int finish_rename(Lvm *l, STORAGED_VOL, const Tagged *t, struct storaged_error *err)
{
        AUTO(freep) Links *all = NULL;
        char old[LVM_NAME_MAX];

        TRY(lvm_snapshot_name(vol, t->value, old, err));
        TRY(links_read(l, vol, &all, err));
        if (!str_eq(old, t->lv) && layer_has_tag(l, t->lv, DELETING_TAG))
                TRY(layer_change(l, t->lv, err, "--deltag " DELETING_TAG));
        if (!vg_find(&l->state, old) && TRY(redirect(l, vol, all, old, t->lv, err)) > 0)
                return 0; /* QEMU may still rewrite the open headers */
        return drop_tag(l, t, err);
}

int chain_reconcile_steps(Lvm *l, STORAGED_VOL, bool may_write, struct storaged_error *err)
{
        Tagged merged = { .prefix = MERGED_TAG }, renamed = { .prefix = RENAMED_TAG };
        const VgLv *top = vg_find(&l->state, vol->name);
        bool has_merged = find_tag(l, vol, &merged);
        bool is_merge_unfinished = has_merged && (!top || strcmp(top->uuid, merged.value) == 0);

        if (!may_write && is_merge_unfinished)
                return error_set(err, -EBUSY,
                                 "volume %s:%s: " MSG(DELETION_SNAPSHOT_INTERRUPTED,
                                                      "the deletion of a snapshot was interrupted; activate it on a "
                                                      "single node to finish it"),
                                 l->storage, vol->name);
        if (may_write && has_merged)
                TRY(finish_merge(l, vol, &merged, err));
        if (may_write && find_tag(l, vol, &renamed))
                return finish_rename(l, vol, &renamed, err);
        return 0;
}

/* --- scanning the chain */

static int find_holder(Lvm *l, const OpenFiles *open, const char *lv, struct storaged_error *err)
{
        char path[PATH_MAX];

        TRY(lvm_device_path(l, lv, path, sizeof(path), err));
        if (TRY(open_files_query(open, path, err)) == HOLDER_WRITER)
                return HOLDER_WRITER;
        /*
         * Check whether anything else has the device open. The check waits for udev, which briefly reads each device
         * that QEMU has just closed.
         */
        return lvm_refuse_open(l, lv, NULL) < 0 ? HOLDER_READER : HOLDER_NONE;
}

typedef struct ChainScan {
        Lvm *l;
        OpenFiles open;
        LiveChain *chain;
        struct storaged_error *err;
} ChainScan;

static int scan_lv(void *userdata, const VgLv *lv, const char *name)
{
        ChainScan *s = userdata;
        LiveImage *image = &s->chain->images[s->chain->n];
        int r = TRY(s->chain->n <= CHAIN_MAX ? find_holder(s->l, &s->open, lv->name, s->err) : -EMLINK);

        (void) snprintf(image->name, sizeof(image->name), "%s", name);
        image->holder = (enum HolderState) r;
        s->chain->n++;
        return 0;
}

static int add_header(Lvm *l, STORAGED_VOL, const Links *all, LiveImage *image, struct storaged_error *err)
{
        const Link *k = NULL;
        if (!chain_is_top(image->name))
                TRY(links_find(l, vol, all, image->name, &k, err));
        const char *on = k ? k->on : all->on;

        image->bytes = k ? k->bytes : all->bytes;
        const bool is_sound = k ? k->is_sound : all->bytes > 0;
        const bool is_bottom = !on[0] || str_eq(on, all->base);
        if (is_sound && (is_bottom || chain_is_snapshot_of(on, vol->name, image->on)))
                return 0;
        return error_set(err, -EIO,
                         "volume %s:%s: " MSG(NOTHING_CHANGED_BECAUSE_IMAGE,
                                              "nothing was changed, because its image \"%s\" is damaged: %s"),
                         l->storage, vol->name, image->name,
                         all->why[0] ? all->why : MSG(BASED_ANOTHER_VOLUME, "it is based on another volume"));
}

/*
 * Finds the volume's images, who has them open, and their backing files. The headers are read last, because the search
 * for processes that have an image open also flushes their writes to the header.
 */
static int scan_chain(Lvm *l, STORAGED_VOL, LiveChain *c, Links **ret, struct storaged_error *err)
{
        ChainScan s = { .l = l, .chain = c, .err = err };
        const VgLv *top = vg_find(&l->state, vol->name);
        int r = open_files_read(&s.open, err);

        c->volume = vol->volname;
        if (r == 0 && top)
                r = scan_lv(&s, top, STORAGED_CHAIN_TOP);
        if (r == 0)
                r = lvm_each_snapshot(l, vol, scan_lv, &s);
        open_files_deinit(&s.open);
        if (r == 0)
                TRY(links_read(l, vol, ret, err));
        for (size_t i = 0; r == 0 && i < c->n; i++)
                TRY(add_header(l, vol, *ret, &c->images[i], err));
        return r;
}

/* --- setting and clearing the kernel's read-only flag on the layers' devices */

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
                /* after a failure, the next write reports the error */
                (void) blockdev_set_read_only(path, is_read_only);
}

static int protect_snapshot(void *userdata, const VgLv *lv, const char *snap)
{
        Protection *p = userdata;
        DmDevice d;

        (void) snap;
        TRY(dm_lookup(p->l->vg, lv->name, &d, p->err));
        if (!d.exists || d.is_read_only || vg_has_tag(lv->tags, DELETING_TAG))
                return 0;
        if (d.n_open > 0) {
                if (!p->has_open)
                        TRY(open_files_read(&p->open, p->err));
                p->has_open = true;
                if (TRY(find_holder(p->l, &p->open, lv->name, p->err)) == HOLDER_WRITER)
                        return 0;
        }
        set_read_only(p->l, lv->name, true);
        return 0;
}

int chain_protect(Lvm *l, STORAGED_VOL, struct storaged_error *err)
{
        Protection p = { .l = l, .err = err };
        int r;

        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        r = lvm_each_snapshot(l, vol, protect_snapshot, &p);
        open_files_deinit(&p.open);
        return r;
}

static int unprotect_snapshot(void *userdata, const VgLv *lv, const char *snap)
{
        const Protection *p = userdata;
        DmDevice d;

        (void) snap;
        if (dm_lookup(p->l->vg, lv->name, &d, NULL) != 0 || !d.is_read_only)
                return 0;
        if (p->for_merge || lvm_refuse_open(p->l, lv->name, NULL) == 0)
                set_read_only(p->l, lv->name, false);
        return 0;
}

void chain_unprotect(Lvm *l, STORAGED_VOL, bool for_merge)
{
        (void) lvm_each_snapshot(l, vol, unprotect_snapshot, &(Protection) { l, .for_merge = for_merge });
}

/* --- running the steps that change a running guest's snapshot chain */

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

        TRY(lvm_snapshot_name(vol, spec->target, to, err));
        TRY(lvm_forget(l, to, err));

        (void) snprintf(t.lv, sizeof(t.lv), "%s", lv);
        (void) snprintf(t.value, sizeof(t.value), "%s", spec->image);
        TRY(change_tag(l, "addtag", &t, err));
        TRY(lvm_fault(l, "chain.tagged", err));
        TRY(layer_rename(l, lv, to, err));
        return layer_is_thin(l, to) ? chain_reconcile_steps(l, vol, true, err) : 0;
}

static int resize_top(Lvm *l, STORAGED_VOL, const Links *all, uint64_t bytes, struct storaged_error *err)
{
        uint64_t promised = MAX(all->bytes, layer_get_size(vg_find(&l->state, vol->name)));

        TRY(space_may_promise(l, vol->name, bytes - MIN(bytes, promised), err));
        return layer_allow_size(l, vol->name, bytes, err);
}

/*
 * After QEMU has committed a snapshot into its parent, makes that parent the backing file of the snapshot's other
 * children. QEMU does not know those images, because they are on other branches.
 *
 * We know that the commit has happened if the volume's chain now bypasses the snapshot, because lvm_prepare_merge() has
 * left the parent no other child.
 */
static int follow_commit(Lvm *l, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        AUTO(freep) Links *all = NULL;
        AUTO(freep) LiveChain *c = xcalloc(1, sizeof(*c));
        const Link *k = NULL, *parent;

        TRY(scan_chain(l, vol, c, &all, err));
        if (all->why[0] || links_find(l, vol, all, snap, &k, NULL) < 0)
                return 0;
        parent = links_of(all, k->on);
        if (!parent || !parent->is_deleting)
                return 0;
        if (links_above(all, parent->lv, vol->name) && !links_above(all, k->lv, vol->name))
                TRY(redirect(l, vol, all, k->lv, parent->lv, err));
        return 0;
}

static int replace_child(Lvm *l, STORAGED_VOL, const char *replacement, const char *child, struct storaged_error *err)
{
        char lv[LVM_NAME_MAX];

        if (chain_is_top(child)) {
                /*
                 * Reduce the LV to the size of its shortened device. A failure is harmless, because the rename below
                 * then restores the device's full size.
                 */
                (void) thin_fit(l, vol->name, replacement, NULL);
                TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
                return replace_swap(l, vol, vol->name, replacement, err);
        }
        TRY(lvm_snapshot_name(vol, child, lv, err));
        return replace_swap(l, vol, lv, replacement, err);
}

static int trim_snapshot(Lvm *l, const char *lv, struct storaged_error *err)
{
        AUTO(open_files_deinit) OpenFiles open = { 0 };

        TRY(open_files_read(&open, err));
        if (TRY(find_holder(l, &open, lv, err)) == HOLDER_READER)
                layer_trim(l, lv, 0);
        return 0;
}

static bool keeps_chain(uint32_t step)
{
        return step == STORAGED_CHAIN_SETTLE || step == STORAGED_CHAIN_PURGE;
}

/*
 * Runs a step that leaves the chain as it is: activates the top layer, or trims a snapshot. The activation is needed
 * because an overlay whose creation was interrupted is not active yet.
 */
static int run_maintenance_step(Lvm *l, STORAGED_VOL, const struct storaged_chain_spec *spec,
                                struct storaged_error *err)
{
        enum LvmHold hold = LVM_NOT_HELD;
        char lv[LVM_NAME_MAX];

        if (chain_is_top(spec->image)) {
                TRY(lvm_hold(l, vol->name, STORAGED_ACTIVATION_EXCLUSIVE, &hold, err));
                chain_drop_unused(l, vol->name);
                return 0;
        }
        TRY(lvm_snapshot_name(vol, spec->image, lv, err));
        return trim_snapshot(l, lv, err);
}

static int take_step(Lvm *l, STORAGED_VOL, Links *all, const struct storaged_chain_spec *spec,
                     struct storaged_error *err)
{
        char lv[LVM_NAME_MAX];

        if (!chain_is_top(spec->image))
                TRY(lvm_snapshot_name(vol, spec->image, lv, err));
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
                return error_set(err, -EOPNOTSUPP,
                                 MSG(RAW_LVM_ONLY_QCOW2_VOLUMES_CHAIN,
                                     "volume \"%s\" is raw: on lvm only qcow2 volumes have a chain"),
                                 vol->name);
        return vg_refresh(&l->state, &l->cmd, l->vg, err);
}

int lvm_step_chain(void *self, STORAGED_VOL, const struct storaged_chain_spec *spec, struct storaged_error *err)
{
        Lvm *l = self;
        AUTO(freep) LiveChain *c = xcalloc(1, sizeof(*c));
        AUTO(freep) Links *all = NULL;

        TRY(begin(l, vol, err));
        TRY(template_refuse(l, vol, err));
        TRY(owner_need_certain(l, vol->name, err));
        TRY(chain_reconcile(l, vol, true, err));
        if (keeps_chain(spec->step))
                return run_maintenance_step(l, vol, spec, err);
        TRY(thin_refuse_inflating(l, vol->name, err));
        if (spec->step == STORAGED_CHAIN_DROP && layer_is_thin(l, vol->name))
                TRY(follow_commit(l, vol, spec->image, err));
        TRY(scan_chain(l, vol, c, &all, err));
        const bool is_done_already = TRY(chain_step_judge(c, spec, err)) > 0;
        if (!is_done_already) {
                TRY(lvm_before(l, "chain.before", err));
                TRY(take_step(l, vol, all, spec, err));
        }
        TRY(lvm_fault(l, "chain.done", err));
        if (spec->step != STORAGED_CHAIN_ADD)
                return 0;
        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        return lvm_activate(l, vol->name, STORAGED_ACTIVATION_EXCLUSIVE, err); /* QEMU opens the new layer next */
}

/*
 * Empties the top layer once the guest writes to the newest snapshot instead. The guest is paused meanwhile, so no LVM
 * command is run.
 */
int chain_bypass_top(Lvm *l, const char *volume, const char *paused_at, struct storaged_error *err)
{
        struct storaged_volname vol = { .size = sizeof(vol) };
        AUTO(open_files_deinit) OpenFiles open = { 0 };
        char snap[LVM_NAME_MAX];
        ImageInfo top;

        TRY(l->host->parse_volname(l->host->handle, volume ?: "", &vol, err));
        TRY(open_files_read(&open, err));
        if (places_read_header(l, NULL, vol.name, &top) < 0 || !chain_is_snapshot_of(top.backing, vol.name, snap) ||
            find_holder(l, &open, top.backing, err) != HOLDER_WRITER)
                return error_set(
                        err, -EBUSY,
                        MSG(NO_GUEST_WRITES_NEWEST_SNAPSHOT, "volume %s:%s: no guest writes to its newest snapshot"),
                        l->storage, vol.name);
        /*
         * Cut off the snapshot's spare space, which is only possible if we know up to which offset the paused guest has
         * written.
         */
        if (paused_at)
                (void) thin_shorten(l, vol.name, top.backing, strtoull(paused_at, NULL, 10), NULL);
        return layer_empty(l, vol.name, err);
}

int chain_empty_merged(Lvm *l, const char *volume, const char *snap, struct storaged_error *err)
{
        struct storaged_volname vol = { .size = sizeof(vol) };
        AUTO(freep) Links *all = NULL;
        const Link *newest;

        TRY(l->host->parse_volname(l->host->handle, volume ?: "", &vol, err));
        TRY(begin(l, &vol, err));
        TRY(links_read(l, &vol, &all, err));
        TRY(links_need_sound(l, &vol, all, err));
        newest = links_of(all, all->on);
        if (!newest || !newest->is_deleting || !str_eq(newest->snap, snap))
                return error_set(
                        err, -EBUSY,
                        MSG(NOTHING_EMPTIED_BECAUSE_NO_MERGE,
                            "volume %s:%s: nothing was emptied, because no merge into snapshot \"%s\" has begun"),
                        l->storage, vol.name, snap);
        return layer_empty(l, vol.name, err);
}

int lvm_list_chain(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, struct storaged_error *err)
{
        Lvm *l = self;
        AUTO(freep) Links *all = NULL;
        struct storaged_snapshot row = { .size = sizeof(row), .name = STORAGED_CHAIN_TOP };
        const VgLv *lv = NULL;
        int r;

        TRY(begin(l, vol, err));
        TRY(lvm_find(l, vol->name, &lv, err));
        TRY(links_read(l, vol, &all, err));
        TRY(links_need_sound(l, vol, all, err));
        /*
         * Clear the layers' read-only flags, because a guest manager that opens each layer itself may open them for
         * writing.
         */
        chain_unprotect(l, vol, false);
        row.bytes = all->bytes;
        for (const Link *k = links_of(all, all->on);; k = links_of(all, k->on)) {
                row.parent = k ? k->snap : NULL;
                r = TRY(fn(userdata, &row));
                if (r != 0 || !k)
                        return r;
                row.name = k->snap;
                row.bytes = k->bytes;
                if (thin_is(lv))
                        row.n_children = (uint32_t) links_users(all, k->lv, vol->name, &(const char *) { NULL });
        }
}
