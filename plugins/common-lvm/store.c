/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Shared by the storage types on volume groups: start and stop, access to the group, and its identity.
 *
 * All state is in the VG's metadata. Only LVM changes it (liblvm2cmd, in this process), and device-mapper tells which
 * volumes are active (dm.c). Invariant: an LV called vm-… without the tag of an unfinished operation is a complete
 * volume.
 *
 *   cmd.c  the door to LVM          vg.c     what the VG is, kept while mda.c says that nothing was committed
 *   pin.c  which VG is meant        search.c  on which devices it is
 *   dm.c   the kernel's devices     activate.c  on, off, stale devices
 *   volume.c, stream.c  what volumes have in common; unfinished.c what crashes leave
 */
#include "common-lvm/store.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/str.h"
#include "common-lvm/array-full.h"
#include "common-lvm/suspended.h"
#include "wire/new-space.h"

void lvm_stop_common(Lvm *l)
{
        vg_deinit(&l->state);
        lvm_cmd_deinit(&l->cmd);
        strlist_deinit(&l->prepared);
        free(l->path);
        free(l->storage);
        free(l->vg);
        free(l->pool);
        free(l->base);
}

int lvm_start_common(const struct storaged_host *host, const struct storaged_config *config, Lvm *l,
                     struct storaged_error *err)
{
        const char *vg = storaged_config_get(config, "vgname"), *pool = storaged_config_get(config, "thinpool");

        if (!vg || strlen(vg) >= LVM_NAME_MAX)
                return error_set_param(err, -EINVAL, "vgname", MSG(STORAGE_HAS_NO_VG, "storage %s has no volume group"),
                                       config->storage);
        l->host = host;
        l->zeroes_new_space = zero_new_space_is_on(storaged_config_get(config, ZERO_NEW_SPACE_PROPERTY));
        l->storage = strdup(config->storage);
        l->vg = strdup(vg);
        (void) str_printf(&l->path, "/dev/%s", vg);
        l->pool = pool ? strdup(pool) : NULL;
        if (!l->storage || !l->vg || !l->path || (pool && !l->pool))
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        l->dir = (ImageDir) { host, pool ? "lvmthin" : "lvm", l->storage, l->path };
        l->cmd.what = l->storage;
        l->cmd.vg = l->cmd.group = l->vg;
        l->cmd.pin = (VgPin) { .host = host, .storage = l->storage, .is_shared = l->is_shared };
        return 0;
}

#define LOCKS_WAIT_S 26 /* sanlock usually needs 21 s; the daemon waits 30 s for the activation of a storage */

int lvm_reach(Lvm *l, struct storaged_error *err)
{
        int r;

        l->cmd.pin.may_save = true;
        r = vg_reload(&l->state, &l->cmd, l->vg, err);
        if (r < 0)
                return r;
        if (l->state.is_exported)
                return error_set(err, -EPERM,
                                 MSG(STORAGE_VG_EXPORTED, "storage \"%s\": volume group \"%s\" was exported "
                                                          "(vgexport); vgimport it on one node first"),
                                 l->storage, l->vg);
        if (vg_is_shared(&l->state))
                r = lvm_cmd_start_locks(&l->cmd, l->vg, LOCKS_WAIT_S, err);
        if (r < 0 && access("/run/lvm/lvmlockd.socket", F_OK) < 0)
                return error_set(err, -EHOSTDOWN,
                                 MSG(STORAGE_VG_SHARED_LOCKS,
                                     "storage \"%s\": volume group \"%s\" is shared by %s locks, and lvmlockd is not "
                                     "running on node %s; start it (systemctl start lvmlockd)"),
                                 l->storage, l->vg, l->state.lock_type, l->host->node);
        if (r == 0)
                suspended_resume(l);
        return r;
}

void lvm_unpin(Lvm *l)
{
        vg_doubt(&l->state);
        lvm_cmd_deinit(&l->cmd);
}

#define PROTECTED_TEXT MSG(LUN_WRITE_PROTECTED_WRITES, "LUN %.120s is write-protected: the writes of guests fail")

void lvm_tell_unwritable(Lvm *l, char *reason, size_t size)
{
        const char *lun = l->cmd.is_protected ? lvm_cmd_find_protected(&l->cmd) : NULL;

        if (lun)
                (void) snprintf(reason, size, "LUN_WRITE_PROTECTED: " PROTECTED_TEXT, lun);
        else if (array_full_is_noted(&l->cmd.pin))
                (void) snprintf(reason, size, "ARRAY_FULL: %s", MSG(ARRAY_HAS_NO_SPACE, "the array has no space"));
}

int lvm_find_protected(Lvm *l, storaged_finding_fn fn, void *userdata)
{
        const char *lun = lvm_cmd_find_protected(&l->cmd);
        char summary[256];
        struct storaged_finding f = { .size = sizeof(f),
                                      .code = "LUN_WRITE_PROTECTED",
                                      .severity = "error",
                                      .summary = summary,
                                      .action = PUBLIC_MSG(DO_LIFT_PROTECTION, "lift the protection on the array") };

        if (!lun)
                return 0;
        (void) snprintf(summary, sizeof(summary), PROTECTED_TEXT, lun);
        return fn(userdata, &f);
}

/* The VG's UUID is the same on all nodes that see its LUN. */
int lvm_identify(void *self, const struct storaged_identify_spec *spec, struct storaged_identity *ret,
                 struct storaged_error *err)
{
        Lvm *l = self;
        size_t n = 0;
        int r;

        (void) spec;
        vg_doubt(&l->state); /* always read it again: this is rarely called, and must be certain */
        r = vg_reload(&l->state, &l->cmd, l->vg, err);
        if (r < 0)
                return r;
        ret->mark = STORAGED_MARK_NONE;
        (void) snprintf(ret->kind, sizeof(ret->kind), "vg-uuid");
        (void) snprintf(ret->id, sizeof(ret->id), "%s", l->state.uuid);
        for (size_t i = 0; i < l->state.n_pvs && n < sizeof(ret->detail); i++)
                n += (size_t) snprintf(ret->detail + n, sizeof(ret->detail) - n, "%s%s", i ? " " : "",
                                       l->state.pvs[i].device);
        return 0;
}
