/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Replaces a layer's LV by another LV, in a way that survives a crash.
 *
 * First the replacement gets a tag with its future name. Then the old layer is renamed to storaged-old-VOLUME, which is
 * the point of no return. After a crash before that point, recovery drops the tag. After a later crash, it renames the
 * replacement.
 *
 * So whichever LV has the layer's name has the right data, even for a program that knows nothing of the tag.
 */
#include "lvm/layers/replace.h"

#include <errno.h>

#include "base/str.h"
#include "base/try.h"
#include "lvm/layers/links.h"

typedef struct Replacement {
        char lv[LVM_NAME_MAX], name[LVM_NAME_MAX];
} Replacement;

void replace_name_copy(STORAGED_VOL, char ret[static LVM_NAME_MAX])
{
        (void) snprintf(ret, LVM_NAME_MAX, REPLACEMENT_PREFIX "%.110s", vol->name);
}

static void name_old(STORAGED_VOL, char ret[static LVM_NAME_MAX])
{
        (void) snprintf(ret, LVM_NAME_MAX, LVM_REPLACED_PREFIX "%.110s", vol->name);
}

static bool find_replacement(const Lvm *l, const char *volume, Replacement *ret)
{
        for (size_t i = 0; i < l->state.n_lvs; i++) {
                const VgLv *lv = &l->state.lvs[i];

                if (strstr(lv->tags, REPLACEMENT_TAG) && layer_is_of(lv, volume)) {
                        (void) snprintf(ret->lv, sizeof(ret->lv), "%s", lv->name);
                        return layer_get_tag(lv, REPLACEMENT_TAG, ret->name);
                }
        }
        return false;
}

/* Whether another worker, which has just activated the storage, has renamed the LV already. */
static bool is_renamed(Lvm *l, const char *from, const char *to)
{
        return vg_refresh(&l->state, &l->cmd, l->vg, NULL) == 0 && vg_find(&l->state, to) && !vg_find(&l->state, from);
}

static int take_name(Lvm *l, const char *replacement, const char *name, struct storaged_error *err)
{
        int r = str_eq(replacement, name) ? 0 : layer_rename(l, replacement, name, err);

        if (r < 0 && !is_renamed(l, replacement, name))
                return r;
        TRY(lvm_fault(l, "replace.renamed", err));
        return layer_change(l, name, err, "--deltag " REPLACEMENT_TAG "%s --deltag " DELETING_TAG, name);
}

static int purge(Lvm *l, STORAGED_VOL, const char *name, struct storaged_error *err)
{
        const VgLv *lv = vg_find(&l->state, name);

        if (!lv || !layer_is_of(lv, vol->name))
                return 0;
        TRY(lvm_refuse_open(l, name, err));
        TRY(lvm_before(l, "replace.purge", err));
        if (!lvm_wipes_removed(l))
                /* Ignore a failure, which is expected after a reboot, when the LV is not active. */
                (void) lvm_clear_from(l, name, 0, NULL);
        TRY(lvm_discard(l, name, err));
        return vg_refresh(&l->state, &l->cmd, l->vg, err);
}

static int tag_replacement(Lvm *l, const char *name, const char *replacement, struct storaged_error *err)
{
        char own[LVM_NAME_MAX], time[LVM_NAME_MAX];

        (void) layer_get_tag(vg_find(&l->state, replacement), SNAPSHOT_TAG, own);
        (void) layer_get_tag(vg_find(&l->state, name), SNAPSHOT_TAG, time);
        if (str_eq(own, time))
                own[0] = time[0] = '\0';
        return layer_change(l, replacement, err, "--addtag " REPLACEMENT_TAG "%s %s%s %s%s", name,
                            own[0] ? "--deltag " SNAPSHOT_TAG : "", own, time[0] ? "--addtag " SNAPSHOT_TAG : "", time);
}

int replace_swap(Lvm *l, STORAGED_VOL, const char *name, const char *replacement, struct storaged_error *err)
{
        char old[LVM_NAME_MAX];

        name_old(vol, old);
        TRY(lvm_refuse_open(l, name, err));
        TRY(lvm_before(l, "replace.before", err));
        TRY(tag_replacement(l, name, replacement, err));
        TRY(lvm_before(l, "replace.tagged", err));
        TRY(layer_rename(l, name, old, err));
        TRY(lvm_fault(l, "replace.decided", err));
        return take_name(l, replacement, name, err);
}

int replace_layer(Lvm *l, STORAGED_VOL, const char *name, const char *replacement, struct storaged_error *err)
{
        char old[LVM_NAME_MAX];

        name_old(vol, old);
        TRY(replace_swap(l, vol, name, replacement, err));
        return purge(l, vol, old, err);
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
        Replacement h;
        bool has_replacement = find_replacement(l, vol->name, &h),
             has_gap = has_replacement && !vg_find(&l->state, h.name);

        if (!may_write && has_gap)
                return error_set(
                        err, -EBUSY,
                        "volume %s:%s: " MSG(
                                CHANGE_LAYERS_INTERRUPTED,
                                "a change of its layers was interrupted; activate it on a single node to finish it"),
                        l->storage, vol->name);
        /* While a LUN is missing, postpone mere cleanup, but still do a repair that the guest needs. */
        if (!may_write || (l->cmd.lacks_device && !has_gap))
                return 0;
        name_old(vol, old);
        replace_name_copy(vol, copy);
        if (has_gap && !vg_find(&l->state, old))
                return error_set(err, -EIO,
                                 "volume %s:%s: " MSG(LAYER_MISSING_MAY_OUTDATED_COPY,
                                                      "its layer %s is missing, and %s may be an outdated copy of it; "
                                                      "if you want that copy, rename it with lvrename"),
                                 l->storage, vol->name, h.name, h.lv);
        if (has_gap || (has_replacement && str_eq(h.lv, h.name)))
                TRY(take_name(l, h.lv, h.name, err));
        else if (has_replacement)
                TRY(layer_change(l, h.lv, err, "--deltag " REPLACEMENT_TAG "%s", h.name));
        TRY(purge(l, vol, old, err));
        return purge(l, vol, copy, err);
}

void replace_repair(Lvm *l)
{
        for (size_t i = 0; i < l->state.n_lvs; i++) {
                const char *volume = str_skip(l->state.lvs[i].name, LVM_REPLACED_PREFIX);
                Replacement h;

                if (!volume || !find_replacement(l, volume, &h) || vg_find(&l->state, h.name))
                        continue;
                /*
                 * Ignore a failed rename: it fails while the node that uses the volume is still working on the
                 * replacement.
                 */
                if (layer_rename(l, h.lv, h.name, NULL) == 0)
                        i = 0;
        }
}
