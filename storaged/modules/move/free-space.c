/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Extends the thin target of a mirror. The module `thin` takes over once the guest has switched to the target. */
#include "modules/move/parts.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/fault.h"
#include "base/try.h"
#include "modules/thin/extend.h"

/* Each extension adds at least 1/SEGMENTS of the device's size, which limits the number of extensions. */
#define SEGMENTS 64

static ThinCall make_thin_call(const MoveDisk *d, Worker **worker)
{
        return (ThinCall) { .worker = worker, .storage = d->plan.storage, .volname = strchr(d->to, ':') + 1 };
}

int free_space_ensure(Job *j, MoveDisk *d, uint64_t bytes, struct storaged_error *err)
{
        AUTO(worker_freep) Worker *worker = NULL;
        const ThinCall call = make_thin_call(d, &worker);
        uint64_t before = d->device_size;
        int r;

        if (d->plan.thin_step == 0 || d->is_full_size)
                return 0;
        if (before > 0 && bytes <= before)
                return 0;
        r = job_thin_extend(j, &call, bytes, &d->device_size, err);
        if (r == -EIO) /* retry: the module `thin` may have extended the volume at the same moment */
                r = job_thin_extend(j, &call, bytes, &d->device_size, err);
        TRY(r);
        d->is_full_size = d->device_size < bytes;
        if (before > 0 && d->device_size > before)
                job_log(j, "extended '%s' to %" PRIu64 " MiB", d->to, d->device_size >> 20);
        return 0;
}

int free_space_add(Job *j, MoveDisk *d, struct storaged_error *err)
{
        uint64_t before = d->device_size;

        TRY(move_check_fault(fault_point("move.extending"), err));
        TRY(free_space_ensure(j, d, before + MAX(d->plan.thin_step, before / SEGMENTS), err));
        if (d->device_size == before)
                return error_set(err, -ENOSPC,
                                 MSG(FULL_SIZE_YET_NO_SPACE,
                                     "'%s' has its full size, yet no space: check the array of storage '%s'"),
                                 d->to, d->plan.storage);
        return 0;
}

int free_space_read_end(Job *j, const MoveDisk *d, uint64_t *ret, struct storaged_error *err)
{
        AUTO(worker_freep) Worker *worker = NULL;
        const ThinCall call = make_thin_call(d, &worker);
        AUTO_JSON *answer = NULL;

        TRY(job_thin_ask(j, &call, "thin-measure", &answer, err));
        *ret = json_get_uint(answer, "end", 0);
        return 0;
}

int free_space_add_for_guest(Job *j, MoveDisk *d, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const uint64_t step = d->plan.thin_step;
        uint64_t end = 0;

        if (step == 0 || free_space_read_end(j, d, &end, &ignored) < 0 || end == 0)
                end = d->device_size;
        return free_space_ensure(j, d, MIN(d->device_size + step, end + 2 * step), err);
}
