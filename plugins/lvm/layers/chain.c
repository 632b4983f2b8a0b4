/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Snapshots of qcow2 volumes, as a chain of LVs: snap_<volume>_<snapshot>.qcow2 contains the state at the snapshot, and
 * the volume itself is an overlay on one of them. Its LVs are either all thin, or all large enough for a full image.
 * Only thin ones may form a tree, because other programs manage the others too, and they expect a line.
 *
 * LVM can't exchange two names in one commit. So taking a snapshot first creates the complete new overlay as
 * new-<volume>, then renames the volume to the snapshot and new-<volume> to the volume. If it is interrupted between
 * these, chain_repair() does the second rename. A rollback recreates the overlay in place; meanwhile a tag makes the
 * next activation repeat it after a crash.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "common/chain-step.h"
#include "common/qemu-img.h"
#include "lvm/layers/chain.h"
#include "lvm/layers/links.h"
#include "common-lvm/dm.h"
#include "common-lvm/owner.h"
#include "common-lvm/unfinished.h"
#include "lvm/layers/replace.h"
#include "lvm/space.h"
#include "lvm/layers/template.h"
#include "wire/image/layout.h"

#define SUFFIX ".qcow2"

/* The volume's name without its extension, which is part of the snapshots' names. */
static int stem_of(const char *volume, size_t *ret)
{
        size_t n = strlen(volume), k = strlen(SUFFIX);

        if (n <= k || strcmp(volume + n - k, SUFFIX) != 0)
                return -EINVAL;
        *ret = n - k;
        return 0;
}

int lvm_snapshot_name(STORAGED_VOL, const char *snap, char ret[static LVM_NAME_MAX], struct storaged_error *err)
{
        size_t n = 0;
        int k;

        if (stem_of(vol->name, &n) < 0)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(RAW_LVM_ONLY_QCOW2_VOLUMES_SUPPORT,
                                     "volume \"%s\" is raw: on lvm only qcow2 volumes support snapshots"),
                                 vol->name);
        k = snprintf(ret, LVM_NAME_MAX, "snap_%.*s_%s" SUFFIX, (int) n, vol->name, snap);
        if (k < 0 || (size_t) k >= LVM_NAME_MAX)
                return error_set_param(err, -ENAMETOOLONG, "snapshot",
                                       MSG(NAMES_VOLUME_SNAPSHOT_TOGETHER_TOO,
                                           "the names of volume %s and snapshot %s together are too long"),
                                       vol->name, snap);
        return 0;
}

bool chain_is_snapshot_of(const char *lv, const char *volume, char buf[static LVM_NAME_MAX])
{
        size_t stem = 0, n = strlen(lv), k = strlen(SUFFIX);

        if (stem_of(volume, &stem) < 0 || strncmp(lv, "snap_", 5) != 0 || n < 5 + stem + 1 + k + 1)
                return false;
        if (strncmp(lv + 5, volume, stem) != 0 || lv[5 + stem] != '_' || strcmp(lv + n - k, SUFFIX) != 0)
                return false;
        (void) snprintf(buf, LVM_NAME_MAX, "%.*s", (int) (n - k - (5 + stem + 1)), lv + 5 + stem + 1);
        return true;
}

int lvm_each_snapshot(Lvm *l, STORAGED_VOL, LvmChainFn fn, void *userdata)
{
        char snap[LVM_NAME_MAX], prefix[LVM_NAME_MAX];
        size_t stem = 0, i = 0;
        int r = 0;

        if (stem_of(vol->name, &stem) < 0 ||
            snprintf(prefix, sizeof(prefix), "snap_%.*s_", (int) stem, vol->name) >= LVM_NAME_MAX)
                return 0;
        for (size_t end = l->state.n_lvs; i < end;) /* a listing does this for each volume */
                if (strcmp(l->state.lvs[(i + end) / 2].name, prefix) < 0)
                        i = (i + end) / 2 + 1;
                else
                        end = (i + end) / 2;
        for (; r == 0 && i < l->state.n_lvs && str_skip(l->state.lvs[i].name, prefix); i++)
                if (chain_is_snapshot_of(l->state.lvs[i].name, vol->name, snap) &&
                    owner_may_be(l, &l->state.lvs[i], vol->name))
                        r = fn(userdata, &l->state.lvs[i], snap);
        return r;
}

/* --- temporary activation */

void chain_let_go(ChainHold *h)
{
        if (!h->l)
                return;
        lvm_let_go(h->l, h->volume, h->own);
        for (size_t i = h->all->n; i > 0; i--)
                lvm_let_go(h->l, h->all->links[i - 1].lv, h->links[i - 1]);
        (void) template_let_go(h->l, h->all->base, NULL); /* others may read it */
}

int chain_hold(Lvm *l, const char *volume, const Links *all, ChainHold *h, struct storaged_error *err)
{
        int r;

        *h = (ChainHold) { .l = l, .all = all };
        (void) snprintf(h->volume, sizeof(h->volume), "%s", volume);
        r = lvm_hold(l, volume, STORAGED_ACTIVATION_EXCLUSIVE, &h->own, err);
        for (size_t i = 0; r == 0 && i < all->n; i++)
                r = lvm_hold(l, all->links[i].lv, STORAGED_ACTIVATION_EXCLUSIVE, &h->links[i], err);
        return r ?: template_hold(l, all->base, err);
}

int chain_begin(Lvm *l, STORAGED_VOL, bool is_live, Links **ret, struct storaged_error *err)
{
        AUTO(freep) Links *all = NULL;
        const VgLv *lv = NULL;
        int r = template_refuse(l, vol, err) ?: vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = thin_refuse_inflating(l, vol->name, err);
        if (r == 0)
                r = chain_reconcile(l, vol, true, err);
        if (r == 0)
                r = lvm_find(l, vol->name, &lv, err);
        if (r == 0 && strcmp(vol->format, "qcow2") != 0)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(RAW_LVM_ONLY_QCOW2_VOLUMES_SUPPORT,
                                     "volume \"%s\" is raw: on lvm only qcow2 volumes support snapshots"),
                                 vol->name);
        if (r == 0)
                r = owner_need_certain(l, vol->name, err);
        if (r == 0 && !is_live)
                r = lvm_refuse_open(l, vol->name, err);
        if (r == 0)
                r = links_read(l, vol, &all, err);
        if (r == 0)
                r = links_need_sound(l, vol, all, err);
        if (r == 0)
                *ret = TAKE(all);
        return r;
}

/* --- operations */

/* The running QEMU has the bitmaps of a live volume, and its manager carries them over. */
static int prepare_overlay(Lvm *l, STORAGED_VOL, const char *name, const char *backing, bool is_live,
                           struct storaged_error *err)
{
        ImageInfo top = { 0 };
        int r = lvm_qcow2_header(l, vol->name, &top, err);
        const uint64_t bytes = top.bytes, cluster = layout_inherit_cluster(top.cluster_bytes, bytes);

        if (r == 0)
                r = layer_is_thin(l, vol->name) ? thin_make(l, name, vol->vmid, bytes, vol->name, l->thin_step, err)
                                                : unfinished_make(l, name, vol->vmid, bytes, vol->name, err);
        if (r < 0)
                return r;
        r = template_pass_on(l, vol->name, name, err) ?: layer_format(l, name, backing, bytes, cluster, err);
        if (r == 0 && !is_live)
                r = layer_copy_bitmaps(l, vol->name, name, err);
        if (r == 0)
                r = lvm_cmd(&l->cmd, ACTION_MSG(TO_DEACTIVATE_VOLUME, "deactivate a volume"), err,
                            "lvchange -y -an %s/%s", l->vg, name);
        if (r == 0)
                r = unfinished_end(l, name, err);
        if (r < 0)
                (void) lvm_remove(l, name, NULL);
        return r;
}

/* What an LV new-<volume> is. It may also belong to somebody else; then we don't touch it. */
enum Overlay {
        OVERLAY_FOREIGN, /* or unknown */
        OVERLAY_UNUSED,  /* its snapshot was never taken, so nothing was written to it */
        OVERLAY_READY    /* complete; only the last rename is missing */
};

static enum Overlay judge_overlay(Lvm *l, const char *name, const char *volume)
{
        const VgLv *lv = vg_find(&l->state, name);
        char on[LVM_NAME_MAX], snap[LVM_NAME_MAX];
        bool has_volume = vg_find(&l->state, volume) != NULL, has_snapshot;

        if (!lv || !strstr(lv->tags, LVM_SIZE_TAG) || !links_read_one(l, name, on) ||
            !chain_is_snapshot_of(on, volume, snap))
                return OVERLAY_FOREIGN;
        has_snapshot = vg_find(&l->state, on) != NULL;
        return has_volume && !has_snapshot   ? OVERLAY_UNUSED
               : has_snapshot && !has_volume ? OVERLAY_READY
                                             : OVERLAY_FOREIGN;
}

void chain_drop_unused(Lvm *l, const char *volume)
{
        char fresh[LVM_NAME_MAX];

        (void) snprintf(fresh, sizeof(fresh), LAYER_NEW_PREFIX "%.100s", volume);
        if (vg_find(&l->state, fresh) && judge_overlay(l, fresh, volume) == OVERLAY_UNUSED)
                (void) lvm_remove(l, fresh, NULL); /* if this fails, the space is lost until it is removed later */
}

/* Makes sure that the name for a new overlay is free. */
static int clear_way(Lvm *l, STORAGED_VOL, const char *fresh, struct storaged_error *err)
{
        if (!vg_find(&l->state, fresh))
                return 0;
        if (judge_overlay(l, fresh, vol->name) == OVERLAY_UNUSED)
                return lvm_remove(l, fresh, err);
        return error_set(err, -EEXIST,
                         "volume %s:%s: " MSG(TAKING_SNAPSHOT_TEMPORARILY_NEEDS,
                                              "taking a snapshot temporarily needs the name %s/%s, but a volume of "
                                              "that name exists that storaged did not create; rename it"),
                         l->storage, vol->name, l->vg, fresh);
}

int chain_add_overlay(Lvm *l, STORAGED_VOL, Links *all, const char *snap, bool is_live, struct storaged_error *err)
{
        enum LvmHold hold = LVM_NOT_HELD;
        char lv[LVM_NAME_MAX], fresh[LVM_NAME_MAX];
        struct timespec now;
        int r = lvm_snapshot_name(vol, snap, lv, err);

        if (r < 0)
                return r;
        if (vg_find(&l->state, lv))
                return error_set_param(err, -EEXIST, "snapshot",
                                       MSG(VOLID_ALREADY_HAS_SNAPSHOT, "volume %s:%s already has a snapshot \"%s\""),
                                       l->storage, vol->name, snap);
        if (all->n >= CHAIN_NEW_MAX)
                return error_set(err, -EMLINK,
                                 MSG(VOLUME_HAS_SNAPSHOTS, "volume %s:%s has %zu snapshots; delete some first"),
                                 l->storage, vol->name, all->n);
        if (all->has_inner && layer_is_thin(l, vol->name))
                return links_refuse_inner(l, vol->name, err);
        (void) snprintf(fresh, sizeof(fresh), LAYER_NEW_PREFIX "%.100s", vol->name);
        r = lvm_forget(l, lv, err) ?: clear_way(l, vol, fresh, err);
        r = r ?: lvm_hold(l, vol->name, STORAGED_ACTIVATION_EXCLUSIVE, &hold, err);
        if (r == 0)
                r = prepare_overlay(l, vol, fresh, lv, is_live, err);
        lvm_let_go(l, vol->name, hold);
        if (r == 0)
                r = lvm_before(l, "snapshot.prepared", err);
        if (r < 0)
                return r;
        (void) clock_gettime(CLOCK_REALTIME, &now);
        r = lvm_cmd(&l->cmd, ACTION_MSG(TO_TAG_SNAPSHOT, "tag a snapshot"), err,
                    "lvchange -y --addtag " LVM_CHAIN_TAG "%s --addtag " SNAPSHOT_TAG "%lld %s %s/%s", vol->name,
                    (long long) now.tv_sec * 1000 + now.tv_nsec / 1000000,
                    layer_is_thin(l, vol->name) ? "--addtag " LOOSE_TAG : "", l->vg, vol->name);
        if (r == 0)
                r = lvm_rename_lv(l, ACTION_MSG(TO_RENAME_VOLUME_SNAPSHOT, "rename the volume to its snapshot"),
                                  vol->name, lv, err);
        if (r == 0)
                r = lvm_fault(l, "snapshot.renamed", err);
        if (r == 0)
                r = lvm_rename_lv(l, ACTION_MSG(TO_RENAME_NEW_OVERLAY_VOLUME, "rename the new overlay to the volume"),
                                  fresh, vol->name, err);
        vg_forget(&l->state);
        /* Another node that has just activated the storage may have done it. */
        if (r == -ENOENT && vg_refresh(&l->state, &l->cmd, l->vg, NULL) == 0 && vg_find(&l->state, vol->name) &&
            !vg_find(&l->state, fresh))
                r = 0;
        return r;
}

int chain_drop_old_bitmaps(Lvm *l, const Links *all, struct storaged_error *err)
{
        int r = 0;

        for (size_t i = 0; r == 0 && all->has_old_bitmaps && i < all->n; i++)
                r = layer_drop_bitmaps(l, all->links[i].lv, BITMAPS_ALL, err);
        return r;
}

/* A bitmap that stays in the snapshot would answer for the volume as soon as the overlay has lost its own. */
static int settle_snapshot(Lvm *l, STORAGED_VOL, const char *snap, bool drops_bitmaps, struct storaged_error *err)
{
        enum LvmHold hold = LVM_NOT_HELD;
        char lv[LVM_NAME_MAX];
        int r = lvm_snapshot_name(vol, snap, lv, err) ?: vg_refresh(&l->state, &l->cmd, l->vg, err);

        r = r ?: lvm_hold(l, lv, STORAGED_ACTIVATION_EXCLUSIVE, &hold, err);
        r = r ?: lvm_refuse_open(l, lv, err);
        if (r == 0 && drops_bitmaps)
                r = layer_drop_bitmaps(l, lv, BITMAPS_ALL, err);
        if (r == 0 && layer_is_thin(l, lv))
                layer_trim(l, lv, 0);
        lvm_let_go(l, lv, hold);
        return r;
}

int lvm_snapshot(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        AUTO(freep) Links *all = NULL;
        int r = chain_begin(self, vol, false, &all, err);
        bool is_thin = layer_is_thin(self, vol->name);

        r = r ?: chain_add_overlay(self, vol, all, snap, false, err);
        if (r == 0 && (is_thin || all->has_bitmaps)) /* if it fails, the next activation trims it */
                (void) settle_snapshot(self, vol, snap, all->has_bitmaps && !all->has_old_bitmaps, NULL);
        return r;
}

/* The overlay gets the snapshot's size: the volume may have been resized since. */
static int rollback_now(Lvm *l, STORAGED_VOL, const Link *to, struct storaged_error *err)
{
        enum LvmHold hold = LVM_NOT_HELD;
        int r = lvm_hold(l, vol->name, STORAGED_ACTIVATION_EXCLUSIVE, &hold, err);

        r = r ?: layer_format(l, vol->name, to->lv, to->bytes, layout_inherit_cluster(to->cluster, to->bytes), err);
        r = r ?: lvm_fault(l, "rollback.emptied", err);
        if (r == 0 && layer_is_thin(l, vol->name))
                r = layer_allow_size(l, vol->name, to->bytes, err);
        else if (r == 0) /* it is large enough, and must not need space: its guest could not start in a full group */
                r = lvm_note_size(l, vol->name, to->bytes, err);
        if (r == 0)
                layer_trim(l, vol->name, l->thin_step - MIN(l->thin_step / 2, l->state.extent)); /* a step in all */
        r = r ?: layer_change(l, vol->name, err, "--deltag " ROLLBACK_TAG " --deltag " ROLLBACK_TO_TAG "%s", to->lv);
        lvm_let_go(l, vol->name, hold);
        return r;
}

static int need_newest(const Lvm *l, STORAGED_VOL, const Links *all, const Link *k, struct storaged_error *err)
{
        const Link *newest = links_of(all, all->on);
        const char *user = NULL;

        if (links_users(all, k->lv, vol->name, &user) == 0)
                return error_set_param(err, -EBUSY, "snapshot",
                                       MSG(NO_LONGER_BASED_SNAPSHOT_DELETION,
                                           "volume %s:%s is no longer based on snapshot \"%s\", "
                                           "whose deletion was interrupted; delete it again"),
                                       l->storage, vol->name, k->snap);
        if (k != newest)
                return error_set_param(err, -EBUSY, "snapshot",
                                       MSG(VOLUME_HAS_SNAPSHOT_NEWER,
                                           "volume %s:%s has the snapshot \"%s\", which is newer than "
                                           "\"%s\"; delete newer snapshots first"),
                                       l->storage, vol->name, newest ? newest->snap : user, k->snap);
        return 0;
}

/* *ret points into *all, which the caller frees also after an error. */
static int begin_rollback(Lvm *l, STORAGED_VOL, const char *snap, Links **all, const Link **ret,
                          struct storaged_error *err)
{
        int r = chain_begin(l, vol, false, all, err);

        r = r ?: lvm_cmd_check_change(&l->cmd, ACTION_MSG(TO_ROLL_VOLUME_BACK, "roll a volume back"), err);
        r = r ?: links_find(l, vol, *all, snap, ret, err);
        r = r ?: links_need_own(l, vol, *all, *ret, err);
        r = r ?: links_need_content(l, vol, *ret, err);
        return r != 0 || layer_is_thin(l, vol->name) ? r : need_newest(l, vol, *all, *ret, err);
}

int lvm_check_rollback(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        AUTO(freep) Links *all = NULL;
        const Link *k = NULL;

        return begin_rollback(self, vol, snap, &all, &k, err);
}

/* A bitmap in a snapshot would look valid, although it knows nothing of the rollback. */
static int end_bitmaps(Lvm *l, STORAGED_VOL, const Links *all, struct storaged_error *err)
{
        AUTO(chain_let_go) ChainHold hold = { 0 };
        int r;

        if (!all->has_bitmaps && !all->has_old_bitmaps)
                return 0;
        r = chain_hold(l, vol->name, all, &hold, err);
        if (r < 0)
                return r;
        r = chain_drop_old_bitmaps(l, all, err) ?: layer_drop_bitmaps(l, vol->name, BITMAPS_ALL, err);
        bitmaps_warn_of_end(&l->dir, vol->volname, "rollback");
        return r;
}

int lvm_rollback(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        Lvm *l = self;
        AUTO(freep) Links *all = NULL;
        const Link *k = NULL;
        int r = begin_rollback(l, vol, snap, &all, &k, err);

        r = r ?: end_bitmaps(l, vol, all, err);
        if (r == 0 && layer_is_thin(l, vol->name))
                r = layer_change(l, vol->name, err, "--addtag " ROLLBACK_TAG " --addtag " ROLLBACK_TO_TAG "%s", k->lv);
        else if (r == 0)
                r = layer_change(l, vol->name, err, "--addtag " ROLLBACK_TAG);
        r = r ?: lvm_fault(l, "rollback.tagged", err);
        return r ?: rollback_now(l, vol, k, err);
}

int lvm_list_snapshots(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, struct storaged_error *err)
{
        Lvm *l = self;
        AUTO(freep) Links *all = NULL;
        const VgLv *lv = NULL;
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = lvm_find(l, lvm_get_present_name(l, vol->name), &lv, err);
        if (r == 0)
                r = links_read(l, vol, &all, err);
        if (r == 0 && all->why[0])
                l->host->log(l->host->handle, STORAGED_LOG_WARNING,
                             "volume %s:%s: its chain of snapshots is damaged: %s", l->storage, vol->name, all->why);
        if (r == 0)
                (void) space_of_volume(l, vol);
        for (size_t i = 0; r == 0 && i < all->n; i++) {
                const Link *parent = links_of(all, all->links[i].on);
                struct storaged_snapshot row = { .size = sizeof(row),
                                                 .name = all->links[i].snap,
                                                 .parent = parent ? parent->snap : NULL,
                                                 .ctime = all->links[i].time_ms / 1000,
                                                 .is_current = str_eq(all->on, all->links[i].lv),
                                                 .is_deleting = all->links[i].is_deleting };

                if (layer_is_thin(l, all->links[i].lv)) {
                        row.space = space_of_layer(l, vg_find(&l->state, all->links[i].lv));
                        row.bytes = all->links[i].bytes;
                }
                r = fn(userdata, &row);
        }
        return r;
}

/* --- after a crash */

static int repair_one(Lvm *l, const char *name, bool is_rollback, struct storaged_error *err)
{
        const char *volume = is_rollback ? name : name + strlen(LAYER_NEW_PREFIX);
        struct storaged_volname vol = { .size = sizeof(vol) };
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) Links *all = NULL;
        int r;

        if (l->host->parse_volname(l->host->handle, volume, &vol, NULL) < 0)
                return 0;
        /* Keep an unused overlay: another node may be taking a snapshot right now. The next snapshot removes it. */
        if (!is_rollback && judge_overlay(l, name, volume) != OVERLAY_READY)
                return 0;
        if (!is_rollback) {
                r = lvm_rename_lv(l, ACTION_MSG(TO_FINISH_SNAPSHOT, "finish a snapshot"), name, volume, err);
                vg_forget(&l->state);
                return r;
        }
        r = links_read(l, &vol, &all, err);
        if (r < 0 || !links_of(all, all->on))
                return r;
        /* Skip it if it is open: then it is already in use. */
        if (lvm_refuse_open(l, name, &why) == 0 && links_need_sound(l, &vol, all, &why) == 0)
                return rollback_now(l, &vol, links_of(all, all->on), err);
        l->host->log(l->host->handle, STORAGED_LOG_ERROR, "%s", why.text); /* the storage has other volumes */
        return 0;
}

int chain_repair(Lvm *l, struct storaged_error *err)
{
        replace_repair(l);
        for (size_t i = 0; i < l->state.n_lvs; i++) {
                const VgLv *lv = &l->state.lvs[i];
                /* That of a thin volume may be running, and reduces its LV. It is finished under the lock. */
                bool is_rollback = vg_has_tag(lv->tags, ROLLBACK_TAG) && !thin_is(lv);
                char name[LVM_NAME_MAX];
                int r;

                if (unfinished_is(lv) || !lvm_is_ours(l, lv) ||
                    (!is_rollback && strncmp(lv->name, LAYER_NEW_PREFIX "vm-", 6) != 0))
                        continue;
                (void) snprintf(name, sizeof(name), "%s", lv->name);
                r = repair_one(l, name, is_rollback, err);
                if (r == 0)
                        r = vg_refresh(&l->state, &l->cmd, l->vg, err);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int settle_overlay(Lvm *l, STORAGED_VOL, bool may_write, struct storaged_error *err)
{
        const VgLv *lv = vg_find(&l->state, vol->name), *fresh;
        bool is_rollback = lv && vg_has_tag(lv->tags, ROLLBACK_TAG);
        char name[LVM_NAME_MAX];
        int r;

        (void) snprintf(name, sizeof(name), "%s%.100s", is_rollback ? "" : LAYER_NEW_PREFIX, vol->name);
        fresh = vg_find(&l->state, name);
        if (strcmp(vol->format, "qcow2") != 0 || (lv && !is_rollback) || !fresh || unfinished_is(fresh))
                return 0;
        if (is_rollback && !may_write)
                return error_set(
                        err, -EBUSY,
                        "volume %s:%s: " MSG(ROLLBACK_INTERRUPTED_ACTIVATE,
                                             "its rollback was interrupted; activate it on a single node to finish it"),
                        l->storage, vol->name);
        /* The holder of the storage's lock may be doing the same in chain_repair(). */
        r = lvm_cmd_check_lock(&l->cmd, err) ?: repair_one(l, name, is_rollback, err);
        if (r == 0)
                r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        lv = vg_find(&l->state, vol->name);
        if (r == 0 && lv && vg_has_tag(lv->tags, ROLLBACK_TAG))
                r = error_set(err, -EIO,
                              "volume %s:%s: " MSG(ROLLBACK_INTERRUPTED,
                                                   "its rollback was interrupted and can't be "
                                                   "finished; see the log of storaged for the reason"),
                              l->storage, vol->name);
        return r;
}

int chain_reconcile(Lvm *l, STORAGED_VOL, bool may_write, struct storaged_error *err)
{
        int r;

        if (may_write)
                chain_unprotect(l, vol, false);
        r = replace_reconcile(l, vol, may_write, err) ?: settle_overlay(l, vol, may_write, err);
        return r < 0 ? r : chain_reconcile_steps(l, vol, may_write, err);
}
