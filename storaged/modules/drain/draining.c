/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/drain/draining.h"

#include <errno.h>

#include "base/guard.h"
#include "core/job/record.h"
#include "modules/drain/record-kinds.h"

/*
 * Refuses new volumes on a storage that is being drained. If the cluster file system is too slow to tell, they are
 * allowed, because the drain also moves volumes that are created after it began.
 */
int draining_check(const Core *c, const char *storage, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;

        if (guard_is_slow() || record_path(&c->paths, &drain_record_kind, storage, &path) < 0 ||
            fs_glance_exists(path) <= 0)
                return 0;
        return error_set(err, -EBUSY,
                         MSG(DRAINED_TAKES_NO_NEW_VOLUMES, "storage '%s' is being drained and takes no new volumes: "
                                                           "use another one, or run 'pvesm undrain %s'"),
                         storage, storage);
}

int draining_has_record(const Paths *p, const char *storage)
{
        return record_exists(p, &drain_record_kind, storage);
}

void draining_remove_record(const Paths *p, const char *storage, const Fence *fence)
{
        if (draining_has_record(p, storage) > 0)
                (void) record_remove(p, &drain_record_kind, storage, fence, NULL);
}
