/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The heir gets a tag with its future name. Then the old layer is renamed to storaged-old-VOLUME, which decides it:
 * after a crash before that, the tag is dropped; after it, the heir is renamed. So whatever has the name is the truth,
 * also for somebody who knows nothing of the tag.
 */
#include "lvm/layers/replace.h"

#include <errno.h>

#include "base/str.h"
#include "base/try.h"
#include "lvm/layers/links.h"

#define HEIR_TAG "storaged-becomes/" /* + the name of an LV */

typedef struct Heir {
        char lv[LVM_NAME_MAX], name[LVM_NAME_MAX];
} Heir;

void replace_name_copy(STORAGED_VOL, char ret[static LVM_NAME_MAX])
{
        (void) snprintf(ret, LVM_NAME_MAX, "storaged-copy-%.110s", vol->name);
}

static void name_old(STORAGED_VOL, char ret[static LVM_NAME_MAX])
{
        (void) snprintf(ret, LVM_NAME_MAX, LVM_REPLACED_PREFIX "%.110s", vol->name);
}

static bool find_heir(const Lvm *l, const char *volume, Heir *ret)
{
        for (size_t i = 0; i < l->state.n_lvs; i++) {
                const VgLv *lv = &l->state.lvs[i];

                if (strstr(lv->tags, HEIR_TAG) && layer_is_of(lv, volume)) {
                        (void) snprintf(ret->lv, sizeof(ret->lv), "%s", lv->name);
                        return layer_get_tag(lv, HEIR_TAG, ret->name);
                }
        }
        return false;
}

static int inherit(Lvm *l, const char *heir, const char *name, struct storaged_error *err)
{
        int r = str_eq(heir, name) ? 0 : layer_rename(l, heir, name, err);

        /* Another worker that has just activated the storage may have done it. */
        if (r < 0 && vg_refresh(&l->state, &l->cmd, l->vg, NULL) == 0 && vg_find(&l->state, name) &&
            !vg_find(&l->state, heir))
                r = 0;
        if (r == 0)
                r = lvm_fault(l, "replace.renamed", err);
        if (r < 0)
                return r;
        return layer_change(l, name, err, "--deltag " HEIR_TAG "%s --deltag " DELETING_TAG, name);
}

static int purge(Lvm *l, STORAGED_VOL, const char *name, struct storaged_error *err)
{
        const VgLv *lv = vg_find(&l->state, name);
        int r;

        if (!lv || !layer_is_of(lv, vol->name))
                return 0;
        r = lvm_refuse_open(l, name, err) ?: lvm_before(l, "replace.purge", err);
        if (r == 0 && !lvm_wipes_removed(l))
                (void) lvm_clear_from(l, name, 0, NULL); /* it is not active after a reboot */
        if (r != 0)
                return r;
        TRY(lvm_discard(l, name, err));
        return vg_refresh(&l->state, &l->cmd, l->vg, err);
}

static int mark_heir(Lvm *l, const char *name, const char *heir, struct storaged_error *err)
{
        char own[LVM_NAME_MAX], time[LVM_NAME_MAX];

        (void) layer_get_tag(vg_find(&l->state, heir), SNAPSHOT_TAG, own);
        (void) layer_get_tag(vg_find(&l->state, name), SNAPSHOT_TAG, time);
        if (str_eq(own, time))
                own[0] = time[0] = '\0';
        return layer_change(l, heir, err, "--addtag " HEIR_TAG "%s %s%s %s%s", name,
                            own[0] ? "--deltag " SNAPSHOT_TAG : "", own, time[0] ? "--addtag " SNAPSHOT_TAG : "", time);
}

int replace_swap(Lvm *l, STORAGED_VOL, const char *name, const char *heir, struct storaged_error *err)
{
        char old[LVM_NAME_MAX];
        int r = lvm_refuse_open(l, name, err);

        name_old(vol, old);
        r = r ?: lvm_before(l, "replace.before", err);
        r = r ?: mark_heir(l, name, heir, err);
        r = r ?: lvm_before(l, "replace.tagged", err);
        r = r ?: layer_rename(l, name, old, err);
        r = r ?: lvm_fault(l, "replace.decided", err);
        if (r != 0)
                return r;
        return inherit(l, heir, name, err);
}

int replace_layer(Lvm *l, STORAGED_VOL, const char *name, const char *heir, struct storaged_error *err)
{
        char old[LVM_NAME_MAX];

        name_old(vol, old);
        return replace_swap(l, vol, name, heir, err) ?: purge(l, vol, old, err);
}

int replace_drop(Lvm *l, STORAGED_VOL, const char *name, struct storaged_error *err)
{
        char old[LVM_NAME_MAX];

        if (!layer_is_thin(l, name))
                return lvm_discard(l, name, err);
        name_old(vol, old);
        TRY(lvm_refuse_open(l, name, err));
        TRY(layer_rename(l, name, old, err));
        return purge(l, vol, old, err);
}

int replace_reconcile(Lvm *l, STORAGED_VOL, bool may_write, struct storaged_error *err)
{
        char old[LVM_NAME_MAX], copy[LVM_NAME_MAX];
        Heir h;
        bool has_heir = find_heir(l, vol->name, &h), has_gap = has_heir && !vg_find(&l->state, h.name);

        if (!may_write && has_gap)
                return error_set(err, -EBUSY,
                                 "volume %s:%s: a change of its layers was interrupted; activate it on a single node "
                                 "to finish it",
                                 l->storage, vol->name);
        if (!may_write || (l->cmd.lacks_device && !has_gap)) /* leftovers can wait for a missing LUN; a guest can't */
                return 0;
        name_old(vol, old);
        replace_name_copy(vol, copy);
        if (has_gap && !vg_find(&l->state, old))
                return error_set(err, -EIO,
                                 "volume %s:%s: its layer %s is missing, and %s may be an outdated copy of it; if you "
                                 "want that copy, rename it with lvrename",
                                 l->storage, vol->name, h.name, h.lv);
        if (has_gap || (has_heir && str_eq(h.lv, h.name)))
                TRY(inherit(l, h.lv, h.name, err));
        else if (has_heir)
                TRY(layer_change(l, h.lv, err, "--deltag " HEIR_TAG "%s", h.name));
        return purge(l, vol, old, err) ?: purge(l, vol, copy, err);
}

void replace_repair(Lvm *l)
{
        for (size_t i = 0; i < l->state.n_lvs; i++) {
                const char *volume = str_skip(l->state.lvs[i].name, LVM_REPLACED_PREFIX);
                Heir h;

                if (volume && find_heir(l, volume, &h) && !vg_find(&l->state, h.name) &&
                    layer_rename(l, h.lv, h.name, NULL) == 0) /* it fails if its node is still at work */
                        i = 0;
        }
}
