/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Exports and imports thin volumes. Parts that were never written need no space after an import. */
#include <errno.h>
#include <string.h>

#include "common-lvm/unfinished.h"
#include "lvmthin/thin.h"

int thin_export_stream(void *self, STORAGED_VOL, const char *stream_format, const char *snap, bool with_snapshots,
                       int fd, struct storaged_error *err)
{
        Lvm *l = self;
        enum LvmHold hold = LVM_NOT_HELD;
        char name[LVM_NAME_MAX];
        const VgLv *lv = NULL;
        int r;

        if (strcmp(stream_format, "raw+size") != 0 || with_snapshots)
                return error_set_param(err, -EOPNOTSUPP, "format",
                                       MSG(VOLUME_CANNOT_EXPORTED, "volume \"%s\" cannot be exported as %.32s%s"),
                                       vol->volname, stream_format, with_snapshots ? " with snapshots" : "");
        r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        if (r == 0)
                r = thin_find(l, vol, snap, &lv, err);
        if (r < 0)
                return r;
        (void) snprintf(name, sizeof(name), "%s", lv->name);
        r = lvm_hold(l, name, STORAGED_ACTIVATION_READ_ONLY, &hold, err);
        if (r == 0)
                r = lvm_export_data(l, name, "raw", fd, err);
        lvm_let_go(l, name, hold);
        return r;
}

static int write_volume(Lvm *l, const char *name, struct storaged_stream *s, struct storaged_error *err)
{
        int r = lvm_fault(l, "import.created", err);

        if (r == 0)
                r = lvm_cmd(&l->cmd, ACTION_MSG(TO_ACTIVATE_NEW_VOLUME, "activate a new volume"), err,
                            "lvchange -y -ay -K %s/%s", l->vg, name);
        if (r == 0)
                r = lvm_import_data(l, name, s, err);
        if (r == 0)
                r = lvm_fault(l, "import.written", err);
        if (r == 0)
                r = lvm_cmd(&l->cmd, ACTION_MSG(TO_DEACTIVATE_NEW_VOLUME, "deactivate a new volume"), err,
                            "lvchange -y -an %s/%s", l->vg, name);
        return r == 0 ? unfinished_end(l, name, err) : r;
}

int thin_import_stream(void *self, const struct storaged_import_spec *spec, STORAGED_VOL, int fd,
                       char ret_volname[static STORAGED_VOLNAME_MAX], struct storaged_error *err)
{
        Lvm *l = self;
        struct storaged_stream s;
        PoolState pool = { 0 };
        char name[LVM_NAME_MAX];
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = lvm_lock(l, err); /* another worker may be changing the group */
        if (r == 0) {
                r = thin_repair(l, err);
                if (r == 0)
                        r = pool_ensure_zeroing(l, err);
                lvm_unlock(l);
        }
        if (r == 0)
                r = pool_look(l->vg, l->pool, &pool, err);
        if (r == 0)
                r = lvm_import_begin(l, spec, vol, STORAGED_FORMAT_RAW, fd, &s, name, err);
        if (r < 0)
                return r;
        l->skips_zeroes = pool.is_zeroing;
        r = unfinished_make(l, name, vol->vmid, s.bytes, NULL, err);
        vg_forget(&l->state);
        if (r < 0)
                return r;
        r = write_volume(l, name, &s, err);
        if (r < 0) {
                (void) lvm_remove(l, name, NULL); /* report the first error */
                return r;
        }
        (void) snprintf(ret_volname, STORAGED_VOLNAME_MAX, "%s", name);
        return 0;
}
