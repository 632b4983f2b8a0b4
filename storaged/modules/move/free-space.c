/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Extends the thin target of a mirror. The watcher of thin disks takes over once the guest has switched to it. */
#include "modules/move/parts.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/fault.h"
#include "modules/thin/extend.h"

#define SEGMENTS 64 /* an extension adds this part of the volume or more, which bounds their number */

static ThinCall call_for(const MoveDisk *d, Worker **worker)
{
        return (ThinCall) { .worker = worker, .storage = d->plan.storage, .volname = strchr(d->to, ':') + 1 };
}

int free_space_need(Job *j, MoveDisk *d, uint64_t bytes, struct storaged_error *err)
{
        AUTO(worker_freep) Worker *worker = NULL;
        const ThinCall call = call_for(d, &worker);
        uint64_t before = d->room;
        int r;

        if (d->plan.thin_step == 0 || d->is_full_size || (before > 0 && bytes <= before))
                return 0;
        r = job_thin_extend(j, &call, bytes, &d->room, err);
        if (r == -EIO) /* the watcher may have extended it at the same moment */
                r = job_thin_extend(j, &call, bytes, &d->room, err);
        if (r < 0)
                return r;
        d->is_full_size = d->room < bytes;
        if (before > 0 && d->room > before)
                job_log(j, "extended '%s' to %" PRIu64 " MiB", d->to, d->room >> 20);
        return 0;
}

int free_space_add(Job *j, MoveDisk *d, struct storaged_error *err)
{
        uint64_t before = d->room;
        int r = move_check_fault(fault_point("move.extending"), err);

        if (r >= 0)
                r = free_space_need(j, d, before + MAX(d->plan.thin_step, before / SEGMENTS), err);
        if (r >= 0 && d->room == before)
                return error_set(err, -ENOSPC, "'%s' has its full size, yet no space: check the array of storage '%s'",
                                 d->to, d->plan.storage);
        return r;
}

int free_space_read_end(Job *j, const MoveDisk *d, uint64_t *ret, struct storaged_error *err)
{
        AUTO(worker_freep) Worker *worker = NULL;
        const ThinCall call = call_for(d, &worker);
        AUTO_JSON *answer = NULL;
        int r = job_thin_ask(j, &call, "thin-measure", &answer, err);

        if (r >= 0)
                *ret = json_get_uint(answer, "end", 0);
        return r;
}

int free_space_add_for_guest(Job *j, MoveDisk *d, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const uint64_t step = d->plan.thin_step;
        uint64_t end = 0;

        if (step == 0 || free_space_read_end(j, d, &end, &ignored) < 0 || end == 0)
                end = d->room;
        return free_space_need(j, d, MIN(d->room + step, end + 2 * step), err);
}
