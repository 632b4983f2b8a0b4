/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Activates and deactivates volumes: the LV, and for a chain also those of its snapshots. */
#include <errno.h>
#include <string.h>

#include "common-lvm/dm.h"
#include "lvm/chain.h"
#include "lvm/lost.h"
#include "lvm/lvm.h"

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

int lvm_activate_volume(void *self, STORAGED_VOL, const char *snap, uint32_t mode, struct storaged_error *err)
{
        Lvm *l = self;
        ChainWalk w = { l, mode, err };
        int r = vg_reload(&l->state, &l->cmd, l->vg, err);

        if (r < 0)
                return r;
        if (snap)
                return activate_snapshot(l, vol, snap, err);
        r = chain_settle(l, vol, mode == STORAGED_ACTIVATION_EXCLUSIVE, err);
        if (r == 0)
                r = lvm_activate(l, vol->name, mode, err);
        if (r == 0 && strcmp(vol->format, "qcow2") == 0)
                r = lvm_each_snapshot(l, vol, walk_link, &w);
        return r;
}

int lvm_deactivate_volume(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        Lvm *l = self;
        ChainWalk w = { l, 0, err };
        int r;

        if (!dm_is_present())
                return 0;
        r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        if (r < 0)
                return lost_deactivate(l, vol, snap, r, err);
        if (snap)
                return deactivate_snapshot(l, vol, snap, err);
        r = lvm_deactivate(l, vol->name, err);
        if (r == 0 && strcmp(vol->format, "qcow2") == 0)
                r = lvm_each_snapshot(l, vol, walk_link, &w);
        return r;
}
