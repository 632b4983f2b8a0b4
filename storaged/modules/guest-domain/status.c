/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-domain/status.h"

#include "base/macro.h"
#include "base/try.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest/places.h"

int job_status_read(Job *j, const char *name, Guest *ret, struct storaged_error *err)
{
        AUTO_JSON *args = places_make_args(job_get_core(j)), *answer = NULL;

        if (!args)
                return error_oom(err);
        TRY(job_domain_call(j, "read-status", name, args, &answer, err));
        if (guest_from_json(answer, ret) < 0)
                return error_oom(err);
        return job_guest_choose_volumes(j, ret, err);
}

bool status_is_settled(const Guest *g)
{
        return str_eq(g->state, "running") || str_eq(g->state, "paused") || str_eq(g->state, "prelaunch");
}
