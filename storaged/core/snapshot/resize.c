/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Enlarges a qcow2 disk under its running guest. The storage allows the size first; QEMU then changes the image. */
#include "core/snapshot/change.h"

#include <storaged/plugin.h>

#include "access/access.h"
#include "core/guest/switch.h"
#include "wire/json-rows.h"

static json_object *with_size(json_object *args, uint64_t size)
{
        return json_with(args, "size", json_object_new_uint64(size));
}

/* The storage refuses less than the image has. */
static int allow_size(Job *j, Change *c, uint64_t size, struct storaged_error *err)
{
        return change_call(j, c, c->disks.items, VOLUME_STEP_CHAIN,
                           with_size(TEXTS("step", "resize", "snapshot", STORAGED_CHAIN_TOP), size), NULL, err);
}

/* No failure, or the caller would enlarge the disk once more. */
static void update_config(Job *j, const Change *c, const char *volid, uint64_t size)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (access_require_guest(job_get_core(j), c->user, c->id, &why) < 0 ||
            job_guest_switch(j, &c->guest, &(GuestSwitch) { volid, volid, .size = size }, 1, &why) < 0)
                job_log(j, "WARN: the size in the guest's configuration is not updated: %s", why.text);
}

int resize_run(Job *j, Change *c, const SnapshotRequest *request, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *chain = NULL;
        uint64_t old, size;
        int r = change_hold(job_get_core(j), c, err)
                        ?: change_call(j, c, c->disks.items, VOLUME_LIST_CHAIN, json_object_new_object(), &chain, err);

        if (r < 0)
                return r;
        old = json_get_uint(json_get_row(chain, 0), "size", 0);
        size = request->size + (request->is_relative ? old : 0);
        job_undo(j);
        r = allow_size(j, c, size, err);
        if (r < 0)
                return r;
        r = change_ask(j, c, c->disks.items, "resize", with_size(json_object_new_object(), size), NULL, err);
        if (r < 0)
                (void) allow_size(j, c, old, &ignored);
        else if (request->updates_guest && c->guest.vmid > 0 && c->guest.owner != GUEST_LIBVIRT)
                update_config(j, c, request->volid, size);
        return r;
}
