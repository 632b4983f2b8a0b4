/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lvm/incomplete.h"

#include "base/str.h"
#include "base/try.h"
#include "lvm/layers/layer.h"

static int find_volume(Lvm *l, const char *volname, struct storaged_volname *ret, struct storaged_error *err)
{
        const VgLv *lv;

        TRY(l->host->parse_volname(l->host->handle, volname ?: "", ret, err));
        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        return lvm_find(l, ret->name, &lv, err);
}

int incomplete_make(Lvm *l, const char *name, uint32_t vmid, uint64_t bytes, struct storaged_error *err)
{
        return lvm_create_lv(l, &(NewLv) { name, vmid, bytes, "--addtag " INCOMPLETE_TAG " --addtag " UNGUARDED_TAG },
                             err);
}

int incomplete_refuse_unguarded(const Lvm *l, const char *name, struct storaged_error *err)
{
        if (!layer_has_tag(l, name, UNGUARDED_TAG))
                return 0;
        return error_set(err, -EBUSY,
                         MSG(VOLUME_NOT_FILLED_YET, "volume %s:%s was created for a move that has not filled it: wait "
                                                    "for the move, or free the volume if the move was interrupted"),
                         l->storage, name);
}

int incomplete_mark_guarded(Lvm *l, const char *volname, struct storaged_error *err)
{
        struct storaged_volname vol = { .size = sizeof(vol) };

        TRY(find_volume(l, volname, &vol, err));
        if (!layer_has_tag(l, vol.name, UNGUARDED_TAG))
                return 0;
        return layer_change(l, vol.name, err, "--deltag " UNGUARDED_TAG);
}

int incomplete_mark(Lvm *l, const char *volname, struct storaged_error *err)
{
        struct storaged_volname vol = { .size = sizeof(vol) };

        TRY(find_volume(l, volname, &vol, err));
        if (layer_has_tag(l, vol.name, INCOMPLETE_TAG))
                return 0;
        return layer_change(l, vol.name, err, "--addtag " INCOMPLETE_TAG);
}

static int find_tagged(void *name, const VgLv *lv, const char *snapshot)
{
        (void) snapshot;
        if (!vg_has_tag(lv->tags, INCOMPLETE_TAG))
                return 0;
        (void) snprintf(name, LVM_NAME_MAX, "%s", lv->name);
        return 1;
}

int incomplete_unmark(Lvm *l, const char *volname, struct storaged_error *err)
{
        struct storaged_volname vol = { .size = sizeof(vol) };
        char snapshot[LVM_NAME_MAX];

        TRY(find_volume(l, volname, &vol, err));
        if (layer_has_tag(l, vol.name, INCOMPLETE_TAG))
                TRY(layer_change(l, vol.name, err, "--deltag " INCOMPLETE_TAG));
        while (lvm_each_snapshot(l, &vol, find_tagged, snapshot) > 0)
                TRY(layer_change(l, snapshot, err, "--deltag " INCOMPLETE_TAG));
        return 0;
}
