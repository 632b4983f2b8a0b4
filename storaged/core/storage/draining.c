/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/storage/draining.h"

#include <errno.h>

#include "base/guard.h"
#include "core/job/record.h"
#include "core/record-kinds.h"

/*
 * Refuses new volumes on a storage that is being drained. If the cluster file system is too slow to tell, they are
 * allowed, because the drain also moves volumes that are created after it began.
 */
int draining_check(const Core *c, const char *storage, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;

        if (guard_get_silence_usec() > 0 || record_path(&c->paths, &drain_record_kind, storage, &path) < 0 ||
            fs_glance_exists(path) <= 0)
                return 0;
        return error_set(
                err, -EBUSY,
                "storage '%s' is being drained and takes no new volumes: use another one, or run 'pvesm undrain %s'",
                storage, storage);
}

int draining_remove(const Core *c, const char *storage, const Fence *fence)
{
        int r = record_exists(&c->paths, &drain_record_kind, storage);

        return r <= 0 ? r : record_remove(&c->paths, &drain_record_kind, storage, fence, NULL);
}
