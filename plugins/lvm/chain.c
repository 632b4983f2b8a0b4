/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Snapshots of qcow2 volumes, as a chain of LVs: snap_<volume>_<snapshot>.qcow2 contains the state at the snapshot, and
 * the volume itself is an overlay on the newest of them. Each LV is large enough for a full image, so an overlay never
 * runs out of space.
 *
 * LVM can't exchange two names in one commit. So taking a snapshot first creates the complete new overlay as
 * new-<volume>, then renames the volume to the snapshot and new-<volume> to the volume. If it is interrupted between
 * these, chain_repair() does the second rename. A rollback recreates the overlay in place; meanwhile a tag makes the
 * next activation repeat it after a crash.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/qemu-img.h"
#include "lvm/chain.h"
#include "lvm/links.h"
#include "common-lvm/dm.h"
#include "common-lvm/owner.h"
#include "common-lvm/unfinished.h"

#define NEW_PREFIX "new-"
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
                return error_set(err, -EOPNOTSUPP, "volume \"%s\" is raw: on lvm only qcow2 volumes support snapshots",
                                 vol->name);
        k = snprintf(ret, LVM_NAME_MAX, "snap_%.*s_%s" SUFFIX, (int) n, vol->name, snap);
        if (k < 0 || (size_t) k >= LVM_NAME_MAX)
                return error_set_param(err, -ENAMETOOLONG, "snapshot",
                                       "the names of volume %s and snapshot %s together are too long", vol->name, snap);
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
        char snap[LVM_NAME_MAX];
        int r = 0;

        for (size_t i = 0; r == 0 && i < l->state.n_lvs; i++)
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
}

int chain_hold(Lvm *l, const char *volume, const Links *all, ChainHold *h, struct storaged_error *err)
{
        int r;

        *h = (ChainHold) { .l = l, .all = all };
        (void) snprintf(h->volume, sizeof(h->volume), "%s", volume);
        r = lvm_hold(l, volume, STORAGED_ACTIVATION_EXCLUSIVE, &h->own, err);
        for (size_t i = 0; r == 0 && i < all->n; i++)
                r = lvm_hold(l, all->links[i].lv, STORAGED_ACTIVATION_EXCLUSIVE, &h->links[i], err);
        return r;
}

/* Refreshes the state, finds the volume, and refuses it if it is in use or its chain is unknown. */
static int begin(Lvm *l, STORAGED_VOL, Links **ret, struct storaged_error *err)
{
        AUTO(freep) Links *all = NULL;
        const VgLv *lv = NULL;
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = chain_settle(l, vol, true, err);
        if (r == 0)
                r = lvm_find(l, vol->name, &lv, err);
        if (r == 0 && strcmp(vol->format, "qcow2") != 0)
                return error_set(err, -EOPNOTSUPP, "volume \"%s\" is raw: on lvm only qcow2 volumes support snapshots",
                                 vol->name);
        if (r == 0)
                r = owner_need_certain(l, vol->name, err);
        if (r == 0)
                r = lvm_refuse_open(l, vol->name, err);
        if (r == 0)
                r = links_read(l, vol, &all, err);
        if (r == 0)
                r = links_need_sound(l, vol, all, err);
        if (r == 0)
                *ret = TAKE(all);
        return r;
}

static int make_overlay(Lvm *l, const char *lv, const char *backing, uint64_t bytes, struct storaged_error *err)
{
        char path[PATH_MAX], size[32];

        (void) snprintf(path, sizeof(path), "/dev/%s/%s", l->vg, lv);
        (void) snprintf(size, sizeof(size), "%llu", (unsigned long long) bytes);
        /* The backing file is a name without a directory, so it stays valid if the VG is renamed. */
        return qemu_img_run(&l->dir,
                            (const char *const[]) { "qemu-img", "create", "-q", "-u", "-f", "qcow2", "-b", backing,
                                                    "-F", "qcow2", "-o", "cluster_size=128k,extended_l2=on", path, size,
                                                    NULL },
                            "make", lv, err);
}

/* --- operations */

static int prepare_overlay(Lvm *l, STORAGED_VOL, Links *all, const char *name, const char *backing,
                           struct storaged_error *err)
{
        ChainHold hold = { 0 };
        uint64_t bytes = 0;
        int r = chain_hold(l, vol->name, all, &hold, err);

        if (r == 0)
                r = lvm_qcow2_size(l, vol->name, &bytes, err);
        chain_let_go(&hold);
        if (r == 0)
                r = unfinished_make(l, name, vol->vmid, bytes, vol->name, err);
        if (r < 0)
                return r;
        r = make_overlay(l, name, backing, bytes, err);
        if (r == 0)
                r = lvm_cmd(&l->cmd, "deactivate a volume", err, "lvchange -y -an %s/%s", l->vg, name);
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

        (void) snprintf(fresh, sizeof(fresh), NEW_PREFIX "%.100s", volume);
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
                         "volume %s:%s: taking a snapshot temporarily needs the name %s/%s, but a volume of that name "
                         "exists that storaged did not create; rename it",
                         l->storage, vol->name, l->vg, fresh);
}

int chain_add_overlay(Lvm *l, STORAGED_VOL, Links *all, const char *snap, struct storaged_error *err)
{
        char lv[LVM_NAME_MAX], fresh[LVM_NAME_MAX];
        struct timespec now;
        int r = lvm_snapshot_name(vol, snap, lv, err);

        if (r < 0)
                return r;
        if (vg_find(&l->state, lv))
                return error_set_param(err, -EEXIST, "snapshot", "volume %s:%s already has a snapshot \"%s\"",
                                       l->storage, vol->name, snap);
        (void) snprintf(fresh, sizeof(fresh), NEW_PREFIX "%.100s", vol->name);
        r = clear_way(l, vol, fresh, err);
        if (r == 0)
                r = prepare_overlay(l, vol, all, fresh, lv, err);
        if (r == 0)
                r = lvm_before(l, "snapshot.prepared", err);
        if (r < 0)
                return r;
        (void) clock_gettime(CLOCK_REALTIME, &now);
        r = lvm_cmd(&l->cmd, "tag a snapshot", err,
                    "lvchange -y --addtag " LVM_CHAIN_TAG "%s --addtag " SNAPSHOT_TAG "%lld %s/%s", vol->name,
                    (long long) now.tv_sec * 1000 + now.tv_nsec / 1000000, l->vg, vol->name);
        if (r == 0)
                r = lvm_cmd(&l->cmd, "rename the volume to its snapshot", err, "lvrename %s %s %s", l->vg, vol->name,
                            lv);
        if (r == 0)
                r = lvm_fault(l, "snapshot.renamed", err);
        if (r == 0)
                r = lvm_cmd(&l->cmd, "rename the new overlay to the volume", err, "lvrename %s %s %s", l->vg, fresh,
                            vol->name);
        vg_forget(&l->state);
        /* Another node that has just activated the storage may have done it. */
        if (r == -ENOENT && vg_refresh(&l->state, &l->cmd, l->vg, NULL) == 0 && vg_find(&l->state, vol->name) &&
            !vg_find(&l->state, fresh))
                r = 0;
        return r;
}

int lvm_snapshot(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        AUTO(freep) Links *all = NULL;
        int r = begin(self, vol, &all, err);

        return r < 0 ? r : chain_add_overlay(self, vol, all, snap, err);
}

static int rollback_now(Lvm *l, STORAGED_VOL, Links *all, struct storaged_error *err)
{
        ChainHold hold = { 0 };
        uint64_t bytes = 0;
        int r = chain_hold(l, vol->name, all, &hold, err);

        /* The overlay gets the snapshot's size: the volume may have grown since. */
        if (r == 0)
                r = lvm_qcow2_size(l, all->on, &bytes, err);
        if (r == 0)
                r = make_overlay(l, vol->name, all->on, bytes, err);
        chain_let_go(&hold);
        if (r == 0)
                lvm_note_size(l, vol->name, bytes);
        if (r == 0)
                r = lvm_cmd(&l->cmd, "finish a rollback", err, "lvchange -y --deltag " ROLLBACK_TAG " %s/%s", l->vg,
                            vol->name);
        vg_forget(&l->state);
        return r;
}

int lvm_rollback(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        Lvm *l = self;
        AUTO(freep) Links *all = NULL;
        const Link *k = NULL, *newest;
        const char *user = NULL;
        int r = begin(l, vol, &all, err);

        if (r == 0)
                r = links_find(l, vol, all, snap, &k, err);
        if (r < 0)
                return r;
        if (links_users(all, k->lv, vol->name, &user) == 0)
                return error_set_param(err, -EBUSY, "snapshot",
                                       "volume %s:%s is no longer based on snapshot \"%s\", whose deletion was "
                                       "interrupted; delete it again",
                                       l->storage, vol->name, snap);
        newest = links_of(all, all->on);
        if (k != newest)
                return error_set_param(err, -EBUSY, "snapshot",
                                       "volume %s:%s has the snapshot \"%s\", which is newer than \"%s\"; delete newer "
                                       "snapshots first",
                                       l->storage, vol->name, newest ? newest->snap : user, snap);
        r = lvm_cmd(&l->cmd, "begin a rollback", err, "lvchange -y --addtag " ROLLBACK_TAG " %s/%s", l->vg, vol->name);
        if (r == 0)
                r = lvm_fault(l, "rollback.tagged", err);
        return r == 0 ? rollback_now(l, vol, all, err) : r;
}

/* Rebases `child` onto the next older image, and copies the snapshot's own data into it. */
static int detach(Lvm *l, const char *child, const Link *k, struct storaged_error *err)
{
        char path[PATH_MAX];
        const char *const onto[] = {
                "qemu-img", "rebase", "-p", "-f", "qcow2", "-b", k->on, "-F", "qcow2", path, NULL
        };
        const char *const alone[] = { "qemu-img", "rebase", "-p", "-f", "qcow2", "-b", "", path, NULL };
        int r;

        (void) snprintf(path, sizeof(path), "/dev/%s/%s", l->vg, child);
        lvm_unlock(l); /* this may take hours, and changes no metadata */
        r = qemu_img_run(&l->dir, k->on[0] ? onto : alone, "detach from its snapshot", child, err);
        if (r == 0)
                r = lvm_lock(l, err);
        vg_forget(&l->state);
        return r < 0 ? r : vg_refresh(&l->state, &l->cmd, l->vg, err);
}

int lvm_delete_snapshot(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        Lvm *l = self;
        AUTO(freep) Links *all = NULL;
        const char *child = NULL;
        ChainHold hold = { 0 };
        const Link *k = NULL;
        size_t n_users = 0;
        int r = begin(l, vol, &all, err);

        if (r == 0)
                r = links_find(l, vol, all, snap, &k, err);
        if (r < 0)
                return r;
        n_users = links_users(all, k->lv, vol->name, &child);
        if (n_users > 1)
                return error_set(err, -EBUSY,
                                 "volume %s:%s: %zu images, such as %s, are based on snapshot \"%s\"; storaged does "
                                 "not create such images and can't delete this snapshot",
                                 l->storage, vol->name, n_users, child, snap);
        if (n_users == 1) /* 0: already done by an interrupted deletion */
                r = links_need_own(l, vol, all, k, err);
        if (r == 0 && n_users == 1)
                r = chain_hold(l, vol->name, all, &hold, err);
        if (r == 0 && n_users == 1)
                r = detach(l, child, k, err);
        if (r == 0)
                r = lvm_fault(l, "snapshot.detached", err);
        chain_let_go(&hold);
        return r == 0 ? lvm_discard(l, k->lv, err) : r;
}

int lvm_list_snapshots(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, struct storaged_error *err)
{
        Lvm *l = self;
        AUTO(freep) Links *all = NULL;
        const VgLv *lv = NULL;
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = lvm_find(l, vol->name, &lv, err);
        if (r == 0)
                r = links_read(l, vol, &all, err);
        if (r == 0 && all->why[0])
                l->host->log(l->host->handle, STORAGED_LOG_WARNING,
                             "volume %s:%s: its chain of snapshots is damaged: %s", l->storage, vol->name, all->why);
        for (size_t i = 0; r == 0 && i < all->n; i++) {
                const Link *parent = links_of(all, all->links[i].on);
                struct storaged_snapshot row = { .size = sizeof(row),
                                                 .name = all->links[i].snap,
                                                 .parent = parent ? parent->snap : NULL,
                                                 .ctime = all->links[i].time_ms / 1000 };

                r = fn(userdata, &row);
        }
        return r;
}

/* --- after a crash */

static int repair_one(Lvm *l, const char *name, bool is_rollback, struct storaged_error *err)
{
        const char *volume = is_rollback ? name : name + strlen(NEW_PREFIX);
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
                r = lvm_cmd(&l->cmd, "finish a snapshot", err, "lvrename %s %s %s", l->vg, name, volume);
                vg_forget(&l->state);
                return r;
        }
        r = links_read(l, &vol, &all, err);
        if (r < 0 || all->n == 0)
                return r;
        /* Skip it if it is open: then it is already in use. */
        if (lvm_refuse_open(l, name, &why) == 0 && links_need_sound(l, &vol, all, &why) == 0)
                return rollback_now(l, &vol, all, err);
        l->host->log(l->host->handle, STORAGED_LOG_ERROR, "%s", why.text); /* the storage has other volumes */
        return 0;
}

int chain_repair(Lvm *l, struct storaged_error *err)
{
        for (size_t i = 0; i < l->state.n_lvs; i++) {
                const VgLv *lv = &l->state.lvs[i];
                bool is_rollback = vg_has_tag(lv->tags, ROLLBACK_TAG);
                char name[LVM_NAME_MAX];
                int r;

                if (unfinished_is(lv) || !lvm_is_ours(l, lv) ||
                    (!is_rollback && strncmp(lv->name, NEW_PREFIX "vm-", 6) != 0))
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

        (void) snprintf(name, sizeof(name), "%s%.100s", is_rollback ? "" : NEW_PREFIX, vol->name);
        fresh = vg_find(&l->state, name);
        if (strcmp(vol->format, "qcow2") != 0 || (lv && !is_rollback) || !fresh || unfinished_is(fresh))
                return 0;
        if (is_rollback && !may_write)
                return error_set(
                        err, -EBUSY,
                        "volume %s:%s: its rollback was interrupted; activate it on a single node to finish it",
                        l->storage, vol->name);
        r = repair_one(l, name, is_rollback, err);
        if (r == 0)
                r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        lv = vg_find(&l->state, vol->name);
        if (r == 0 && lv && vg_has_tag(lv->tags, ROLLBACK_TAG))
                r = error_set(err, -EIO,
                              "volume %s:%s: its rollback was interrupted and can't be finished; see the log of "
                              "storaged for the reason",
                              l->storage, vol->name);
        return r;
}

int chain_settle(Lvm *l, STORAGED_VOL, bool may_write, struct storaged_error *err)
{
        int r = settle_overlay(l, vol, may_write, err);

        return r < 0 ? r : chain_settle_steps(l, vol, may_write, err);
}
