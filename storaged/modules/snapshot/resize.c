/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Enlarges a disk while its guest runs. The storage first raises the size that the volume may have, and QEMU then
 * resizes the image.
 */
#include "modules/snapshot/change.h"

#include <storaged/plugin.h>

#include "access/access.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "modules/guest-domain/switch.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static int resize_in_guest(Job *j, const Change *c, uint64_t size, struct storaged_error *err)
{
        return change_call_guest(j, c, c->disks.items, "resize", JSON_OBJECT(J_UINT("size", size)), NULL, err);
}

/* Makes the storage allow the top layer to have `size` bytes. The storage refuses less than the image's size. */
static int allow_size(Job *j, Change *c, uint64_t size, struct storaged_error *err)
{
        json_object *args =
                JSON_OBJECT(J_STRING("step", "resize"), J_STRING("snapshot", STORAGED_CHAIN_TOP), J_UINT("size", size));

        return change_call_volume(j, c, c->disks.items, VOLUME_STEP_CHAIN, args, NULL, err);
}

/*
 * Writes the new size into the guest's configuration. A failure is only logged, because a client that got an error
 * would enlarge the disk once more.
 */
static void update_config(Job *j, const Change *c, const char *volid, uint64_t size)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (access_require_guest(job_get_core(j), c->user, &c->guest, &why) < 0 ||
            job_guest_switch(j, &c->guest, &(GuestSwitch) { volid, volid, .size = size }, 1, &why) < 0)
                job_log(j, "WARN: the size in the guest's configuration is not updated: %s", why.text);
}

static int read_size(Job *j, Change *c, uint64_t *ret, struct storaged_error *err)
{
        AUTO_JSON *stat = NULL;

        TRY(change_call_volume(j, c, c->disks.items, VOLUME_STAT, json_empty_object(), &stat, err));
        *ret = json_get_uint(stat, "size", 0);
        return 0;
}

/*
 * Enlarges a disk that has no chain. QEMU enlarges a file itself. The storage enlarges any other volume, perhaps by
 * more than was asked for, and the guest then gets the real size.
 */
static int resize_in_place(Job *j, Change *c, const SnapshotRequest *request, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        ChangeDisk *d = c->disks.items;
        uint64_t size = 0;

        TRY(change_lock_volumes(job_get_core(j), c, err));
        TRY(in_place_check(j, d, err));
        TRY(read_size(j, c, &size, err));
        size = request->size + (request->is_relative ? size : 0);
        if (in_place_is_file(job_get_core(j), d))
                return resize_in_guest(j, c, size, err);
        /* The guest must be able to restart or migrate while the new space is zeroed. */
        if (storage_zeroes_new_space(config_find(job_get_core(j)->config, d->storage)))
                d->op_lock = op_lock_free(d->op_lock);
        TRY(change_call_volume(j, c, d, VOLUME_RESIZE, JSON_OBJECT(J_UINT("size", size)), NULL, err));
        if (read_size(j, c, &size, &why) < 0 || resize_in_guest(j, c, size, &why) < 0)
                job_log(j, "WARN: the guest sees the new size at its next start: %s", why.text);
        return 0;
}

static int resize_chain(Job *j, Change *c, const SnapshotRequest *request, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *chain = NULL;
        uint64_t old, size;
        int r;

        TRY(change_lock_volumes(job_get_core(j), c, err));
        TRY(change_call_volume(j, c, c->disks.items, VOLUME_LIST_CHAIN, json_empty_object(), &chain, err));
        old = json_get_uint(json_get_row(chain, 0), "size", 0);
        size = request->size + (request->is_relative ? old : 0);
        job_undo(j);
        TRY(allow_size(j, c, size, err));
        r = resize_in_guest(j, c, size, err);
        if (r < 0)
                (void) allow_size(j, c, old, &ignored);
        else if (request->updates_guest && c->guest.vmid > 0 && c->guest.owner != GUEST_LIBVIRT)
                update_config(j, c, request->volid, size);
        return r;
}

int resize_run(Job *j, Change *c, const SnapshotRequest *request, struct storaged_error *err)
{
        if (change_can_be_live(job_get_core(j), request->volid))
                return resize_chain(j, c, request, err);
        return resize_in_place(j, c, request, err);
}
