/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reports drains (moves of all volumes off a storage) that have stopped, because their storages still refuse new
 * volumes. The doctor reports them, too, but only to users with Sys.Audit.
 */
#include "base/guard.h"
#include "core/job/record.h"
#include "modules/drain/drain.h"
#include "modules/drain/record-kinds.h"

void problems_of_drains(Problems *list)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(record_list_deinit) RecordList drains = { 0 };

        if (list->use != PROBLEMS_SHOWN || guard_is_slow())
                return;
        (void) job_record_list(list->job, &drain_record_kind, &drains,
                               &ignored); /* another check reports a failing cluster directory */
        VEC_EACH (drain, &drains) {
                const Problem p = { "WORK_STOPPED", .storage = drain->name,
                                    .remedy = problem_text(list, "start it again, or run `pvesm undrain %s`",
                                                           drain->name) };

                if (str_eq(json_get_string(drain->data, "state"), "stopped"))
                        problem_add(list, &p, MSG(DRAIN_STORAGE_HAS_STOPPED, "the drain of storage '%s' has stopped"),
                                    drain->name);
        }
}
