/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports a task's bandwidth limit, and forwards requests to change the limit to the code that does the task's work. */
#include <errno.h>
#include <inttypes.h>

#include "core/job/task-record.h"

void task_on_bwlimit(Task *t, task_bwlimit_fn fn, void *userdata)
{
        t->change_bwlimit = fn;
        t->bwlimit_userdata = userdata;
        t->bwlimit = 0;
}

void task_set_bwlimit(Task *t, uint64_t kib)
{
        t->bwlimit = kib;
        if (kib > 0)
                task_log(t, "bandwidth limit: %" PRIu64 " KiB/s", kib);
        else
                task_log(t, "bandwidth limit: none");
}

int task_store_request_bwlimit(TaskStore *s, const char *upid, const char *user, uint64_t kib, uint64_t *ret,
                               struct storaged_error *err)
{
        Task *t = task_store_find(s, upid);

        if (!t)
                return error_set_param(err, -ENOENT, "upid", MSG(NO_SUCH_TASK, "no such task: '%.255s'"), upid);
        if (!t->is_running || !t->change_bwlimit)
                return error_set_param(err, -EINVAL, "upid", MSG(CANNOT_LIMIT_TASK, "can't limit task '%s': it %s"),
                                       upid,
                                       t->is_running ? MSG(NOT_TRANSFERRING_VOLUME, "is not transferring a volume")
                                                     : MSG(HAS_ENDED, "has ended"));
        if (t->change_bwlimit(t->bwlimit_userdata, user, kib) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        *ret = t->bwlimit;
        return 0;
}
