/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/storage/defining.h"

#include "base/try.h"
#include "core/module.h"
#include "core/storage/storage-aliases.h"

int job_defining_begin(Job *j, Defining *d, struct storaged_error *err)
{
        TRY(MODULES_CHECK(check_definition, j, d, err));
        /*
         * Before a storage is removed, record its aliases (other storage ids for the same data), so that the leases of
         * its volumes can still be found.
         */
        if (!d->storage)
                TRY(job_storage_aliases_update(j, d->id, err));
        if (d->storage && !d->is_forced) {
                if (d->is_new)
                        TRY(MODULES_CHECK(check_new_storage, j, d->storage, err));
                else
                        TRY(MODULES_CHECK(check_storage_change, j, d->storage, err));
        }
        return MODULES_CHECK(before_definition, j, d, err);
}

void job_defining_end(Job *j, Defining *d, bool is_written)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        MODULES_NOTIFY(after_definition, j, d, is_written);
        if (!is_written)
                return;
        (void) job_storage_aliases_update(j, d->id, &ignored);
        MODULES_NOTIFY(definition_written, j, d);
}
