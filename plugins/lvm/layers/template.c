/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A template is a single layer, base-VMID-NAME.qcow2, on a read-only LV. Each node that runs one of its clones has
 * it active with a shared lock, so lvmlockd lets nobody change or remove it meanwhile.
 */
#include "lvm/layers/template.h"

#include <errno.h>

#include "base/str.h"
#include "base/try.h"
#include "lvm/layers/chain.h"
#include "lvm/layers/layer.h"
#include "lvm/space.h"
#include "wire/image/layout.h"

#define SEALED_TAG "storaged-template" /* on a template whose LV has been made read-only */

bool template_of(const Lvm *l, const char *volume, char ret[static LVM_NAME_MAX])
{
        return layer_get_tag(vg_find(&l->state, volume), CLONE_TAG, ret);
}

int template_pass_on(Lvm *l, const char *volume, const char *layer, struct storaged_error *err)
{
        char base[LVM_NAME_MAX];

        return template_of(l, volume, base) ? layer_change(l, layer, err, "--addtag " CLONE_TAG "%s", base) : 0;
}

void template_name_clone(const char *base, const char *name, char ret[static STORAGED_VOLNAME_MAX])
{
        (void) snprintf(ret, STORAGED_VOLNAME_MAX, "%.*s%s%s", LVM_NAME_MAX, base, base[0] ? "/" : "", name);
}

int template_refuse(const Lvm *l, STORAGED_VOL, struct storaged_error *err)
{
        if (!vol->is_base)
                return 0;
        return error_set_param(
                err, -EPERM, "volume",
                MSG(VOLUME_TEMPLATE_CANNOT_CHANGED_CLONE, "volume %s:%s is a template and can't be changed; clone it"),
                l->storage, vol->name);
}

/*
 * Returns a layer of one of the template's clones, or NULL. Searches from the end of the list, so that volumes come
 * before snapshots.
 */
static const char *find_clone(const Lvm *l, const char *base, bool only_active)
{
        for (size_t i = l->state.n_lvs; i > 0; i--) {
                const VgLv *lv = &l->state.lvs[i - 1];
                char its[LVM_NAME_MAX];
                DmDevice d;

                if (!layer_get_tag(lv, CLONE_TAG, its) || !str_eq(its, base) || str_skip(lv->name, "del-"))
                        continue;
                if (!only_active || dm_lookup(l->vg, lv->name, &d, NULL) < 0 || d.exists)
                        return lv->name;
        }
        return NULL;
}

int template_hold(Lvm *l, const char *base, struct storaged_error *err)
{
        return base[0] ? lvm_activate(l, base, STORAGED_ACTIVATION_READ_ONLY, err) : 0;
}

int template_let_go(Lvm *l, const char *base, struct storaged_error *err)
{
        int r = TRY(base[0] ? vg_refresh(&l->state, &l->cmd, l->vg, err) : 0);

        return !base[0] || find_clone(l, base, true) ? r : lvm_deactivate(l, base, err);
}

/*
 * Makes a template's LV read-only. If `pvesm template` was interrupted before this step, the step is done when the
 * first clone is created.
 */
static int seal(Lvm *l, const char *base, struct storaged_error *err)
{
        if (layer_has_tag(l, base, SEALED_TAG))
                return 0;
        TRY(lvm_deactivate(l, base, err));
        return layer_change(l, base, err,
                            "-pr --addtag " SEALED_TAG " --deltag " LVM_CHAIN_TAG "vm-%s --addtag " LVM_CHAIN_TAG "%s",
                            base + strlen("base-"), base);
}

int template_unseal(Lvm *l, const char *base, struct storaged_error *err)
{
        const char *clone = find_clone(l, base, false);
        int r;

        if (clone)
                return error_set(err, -EBUSY,
                                 MSG(TEMPLATE_LINKED_CLONES,
                                     "template %s:%s has linked clones, such as %s; free or move them first"),
                                 l->storage, base, clone);
        r = TRY(lvm_deactivate(l, base, err));
        return !layer_has_tag(l, base, SEALED_TAG) ? r : layer_change(l, base, err, "-prw --deltag " SEALED_TAG);
}

static int check_source(Lvm *l, STORAGED_VOL, const char *base, struct storaged_error *err)
{
        AUTO(freep) Links *all = NULL;
        int r = chain_begin(l, vol, false, &all, err);

        if (r != 0)
                return r;
        if (all->n > 0)
                return error_set(err, -EBUSY,
                                 MSG(VOLUME_HAS_SNAPSHOTS_FIRST,
                                     "volume %s:%s has snapshots, such as \"%s\"; delete them first"),
                                 l->storage, vol->name, all->links[0].snap);
        if (all->base[0])
                return error_set(err, -EBUSY,
                                 MSG(VOLUME_LINKED_CLONE_MAKE,
                                     "volume %s:%s is a linked clone of %s; make the template from a copy of it"),
                                 l->storage, vol->name, all->base);
        if (vg_find(&l->state, base))
                return error_set(err, -EEXIST,
                                 MSG(TEMPLATE_ALREADY_EXISTS, "template %s:%s already exists; rename the volume first"),
                                 l->storage, base);
        return 0;
}

/* Trims a future template and drops its bitmaps, which would clash with those of its clones. */
static int strip_source(Lvm *l, const char *name, enum LvmHold *hold, struct storaged_error *err)
{
        TRY(lvm_hold(l, name, STORAGED_ACTIVATION_EXCLUSIVE, hold, err));
        TRY(layer_drop_bitmaps(l, name, BITMAPS_ALL, err));
        return thin_trim(l, name, 0, err);
}

int lvm_template(void *self, STORAGED_VOL, char ret_volname[static STORAGED_VOLNAME_MAX], struct storaged_error *err)
{
        Lvm *l = self;
        enum LvmHold hold = LVM_NOT_HELD;
        char base[LVM_NAME_MAX + 2];
        int r;

        (void) snprintf(base, sizeof(base), "base-%.124s", vol->name + strlen("vm-"));
        TRY(check_source(l, vol, base, err));
        r = strip_source(l, vol->name, &hold, err);
        lvm_let_go(l, vol->name, hold);
        if (r < 0)
                return r;
        TRY(lvm_forget(l, base, err));
        TRY(lvm_before(l, "template.before", err));
        TRY(layer_rename(l, vol->name, base, err));
        TRY(lvm_fault(l, "template.renamed", err));
        TRY(seal(l, base, err));
        (void) snprintf(ret_volname, STORAGED_VOLNAME_MAX, "%s", base);
        return 0;
}

/* Writes the image of a linked clone of the template `base` to a new LV that is still marked as unfinished. */
static int format_clone(Lvm *l, const char *base, const char *name, const Links *all, struct storaged_error *err)
{
        TRY(layer_change(l, name, err, "--addtag " CLONE_TAG "%s", base));
        TRY(layer_format(l, name, base, all->bytes, layout_inherit_cluster(all->cluster, all->bytes), err));
        TRY(lvm_fault(l, "clone.created", err));
        TRY(lvm_deactivate(l, name, err));
        return unfinished_end(l, name, err);
}

static int make_clone(Lvm *l, const char *base, const char *name, uint32_t vmid, const Links *all,
                      struct storaged_error *err)
{
        int r;

        if (l->is_thin || layer_is_thin(l, base))
                TRY(thin_make(l, name, vmid, all->bytes, name, l->thin_step, err));
        else
                TRY(unfinished_make(l, name, vmid, all->bytes, name, err));
        r = format_clone(l, base, name, all, err);
        if (r < 0)
                (void) lvm_remove(l, name, NULL); /* ignore a failed cleanup, so that the first error is reported */
        return r;
}

int lvm_clone(void *self, STORAGED_VOL, const char *snap, uint32_t vmid, char ret_volname[static STORAGED_VOLNAME_MAX],
              struct storaged_error *err)
{
        Lvm *l = self;
        AUTO(freep) Links *all = NULL;
        char name[LVM_NAME_MAX];
        const VgLv *lv = NULL;

        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        TRY(lvm_clean_up(l, err));
        TRY(lvm_find(l, vol->name, &lv, err));
        if (!vol->is_base || snap)
                return error_set_param(
                        err, -EOPNOTSUPP, snap ? "snapshot" : "volume",
                        "volume %s:%s: " MSG(LVM_ONLY_TEMPLATE_CAN_CLONED,
                                             "on lvm only a template can be cloned; make one with `pvesm template`"),
                        l->storage, vol->name);
        TRY(links_read(l, vol, &all, err));
        TRY(links_need_sound(l, vol, all, err));
        TRY(lvm_new_name(l, vmid, STORAGED_FORMAT_QCOW2, NULL, name, err));
        TRY(space_may_promise(l, name, all->bytes, err));
        TRY(lvm_before(l, "clone.before", err));
        TRY(seal(l, vol->name, err));
        TRY(make_clone(l, vol->name, name, vmid, all, err));
        template_name_clone(vol->name, name, ret_volname);
        return 0;
}
