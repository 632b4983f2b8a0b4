/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the volume to which a snapshot's LV belongs. The LV's name can be ambiguous, because the names of volumes and
 * of snapshots may both contain underscores. For example, snap_vm-100-data_old_x can be the snapshot "old_x" of
 * vm-100-data, or the snapshot "x" of vm-100-data_old.
 *
 * A tag on the LV, or its thin origin, tells which is right. A snapshot made by another tool may have neither, and then
 * belongs to whichever volume exists. If both volumes exist, we don't guess.
 */
#include "common-lvm/owner.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/str.h"

#define PREFIX "snap_"

static const char *get_extension(const Lvm *l)
{
        return l->pool ? "" : ".qcow2";
}

static const char *get_tag_prefix(const Lvm *l)
{
        return l->pool ? OWNER_THIN_TAG : LVM_CHAIN_TAG;
}

static bool name_fits(const Lvm *l, const VgLv *lv, const char *volume)
{
        const char *rest = str_skip(lv->name, PREFIX), *extension = get_extension(l);
        size_t stem;

        if (!rest || !str_ends_with(rest, extension) || !str_ends_with(volume, extension))
                return false;
        stem = strlen(volume) - strlen(extension);
        return strlen(rest) > strlen(volume) + 1 && strncmp(rest, volume, stem) == 0 && rest[stem] == '_';
}

static bool is_tagged_for(const Lvm *l, const VgLv *lv, const char *volume)
{
        char tag[sizeof(OWNER_THIN_TAG) + LVM_NAME_MAX];

        (void) snprintf(tag, sizeof(tag), "%s%.127s", get_tag_prefix(l), volume);
        return vg_has_tag(lv->tags, tag) || str_eq(lv->origin, volume);
}

/* Whether the LV may be a snapshot of `volume`. `ret_other` gets another volume that may own the LV as well, or "". */
static bool find_owners(const Lvm *l, const VgLv *lv, const char *volume, char ret_other[static LVM_NAME_MAX])
{
        const char *rest = str_skip(lv->name, PREFIX);

        ret_other[0] = '\0';
        if (!name_fits(l, lv, volume) || !lvm_is_ours(l, lv))
                return false;
        if (is_tagged_for(l, lv, volume))
                return true;
        if (strstr(lv->tags, OWNER_THIN_TAG))
                return false;
        for (const char *end = strchr(rest, '_'); end; end = strchr(end + 1, '_')) {
                char other[LVM_NAME_MAX];

                (void) snprintf(other, sizeof(other), "%.*s%s", (int) (end - rest), rest, get_extension(l));
                if (is_tagged_for(l, lv, other))
                        return false;
                if (!str_eq(other, volume) && vg_find(&l->state, other))
                        memcpy(ret_other, other, sizeof(other));
        }
        return true;
}

bool owner_may_be(const Lvm *l, const VgLv *lv, const char *volume)
{
        char other[LVM_NAME_MAX];

        return find_owners(l, lv, volume, other);
}

int owner_need_certain(const Lvm *l, const char *volume, struct storaged_error *err)
{
        for (size_t i = 0; i < l->state.n_lvs; i++) {
                const VgLv *lv = &l->state.lvs[i];
                char other[LVM_NAME_MAX];

                if (find_owners(l, lv, volume, other) && other[0])
                        return error_set(
                                err, -EBUSY,
                                "volume %s:%s: " MSG(CANNOT_TELL_WHETHER_SNAPSHOT,
                                                     "can't tell whether %s is a snapshot of this volume or of %s; tag "
                                                     "it with its volume's name: `lvchange --addtag %sVOLUME %s/%s`"),
                                l->storage, volume, lv->name, other, get_tag_prefix(l), l->vg, lv->name);
        }
        return 0;
}
