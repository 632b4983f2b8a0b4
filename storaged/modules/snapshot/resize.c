/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Enlarges a disk under its running guest. The storage allows the size first; QEMU then changes the image. */
#include "modules/snapshot/change.h"

#include <storaged/plugin.h>

#include "access/access.h"
#include "modules/guest/switch.h"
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

        if (access_require_guest(job_get_core(j), c->user, &c->guest, &why) < 0 ||
            job_guest_switch(j, &c->guest, &(GuestSwitch) { volid, volid, .size = size }, 1, &why) < 0)
                job_log(j, "WARN: the size in the guest's configuration is not updated: %s", why.text);
}

static int read_size(Job *j, Change *c, uint64_t *ret, struct storaged_error *err)
{
        AUTO_JSON *stat = NULL;
        int r = change_call(j, c, c->disks.items, VOLUME_STAT, json_object_new_object(), &stat, err);

        *ret = json_get_uint(stat, "size", 0);
        return r;
}

/* QEMU enlarges a file itself. Any other volume grows beneath it, perhaps by more than was asked for. */
static int resize_in_place(Job *j, Change *c, const SnapshotRequest *request, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const ChangeDisk *d = c->disks.items;
        uint64_t size = 0;
        int r = change_hold(job_get_core(j), c, err) ?: in_place_check(j, d, err) ?: read_size(j, c, &size, err);

        size = request->size + (request->is_relative ? size : 0);
        if (r < 0 || in_place_is_file(job_get_core(j), d))
                return r ?: change_ask(j, c, d, "resize", with_size(json_object_new_object(), size), NULL, err);
        r = change_call(j, c, d, VOLUME_RESIZE, with_size(json_object_new_object(), size), NULL, err);
        if (r >= 0 && (read_size(j, c, &size, &why) < 0 ||
                       change_ask(j, c, d, "resize", with_size(json_object_new_object(), size), NULL, &why) < 0))
                job_log(j, "WARN: the guest sees the new size at its next start: %s", why.text);
        return r;
}

static int resize_chain(Job *j, Change *c, const SnapshotRequest *request, struct storaged_error *err)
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

int resize_run(Job *j, Change *c, const SnapshotRequest *request, struct storaged_error *err)
{
        return (change_can_be_live(job_get_core(j), request->volid) ? resize_chain : resize_in_place)(j, c, request,
                                                                                                      err);
}
