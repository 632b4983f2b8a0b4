/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A volume becomes a shared disk, or an ordinary one again, under the storage's lock. If a guest here uses it, it has
 * the lease or the record of a shared disk at every moment, and the step can be repeated after a crash.
 */
#include "core/volume/activation-parts.h"

#include <errno.h>

#include "base/clock.h"
#include "wire/json.h"

static void leave(Activation *a)
{
        if (lease_leave(&a->lease, activation_here(a)))
                activation_store_lease(a, activation_finish);
        else
                activation_finish(a);
}

static void mark_shared(Activation *a)
{
        activation_store_shared_disk(a, true, leave);
}

static void mark_ordinary(Activation *a)
{
        activation_store_shared_disk(a, false, activation_finish);
}

static void held(Activation *a)
{
        activation_call_plugin(a, "exclusive", mark_ordinary);
}

void share_begin(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *step = json_get_string(a->given, "step");
        bool is_mine = lease_holds(&a->lease, activation_here(a));

        if (str_eq(step, "unshare")) {
                mark_ordinary(a);
        } else if (lease_is_shared(&a->lease) || (lease_is_held(&a->lease) && !is_mine)) {
                (void) lease_refuse(&a->lease, &err);
                activation_fail(a, &err);
        } else if (ticket_is_for(&a->ticket, &a->lease)) {
                (void) error_set(&err, -EBUSY, "volume '%s' is being migrated from node '%s' to '%s'", a->volid,
                                 a->ticket.source, a->ticket.target);
                activation_fail(a, &err);
        } else if (str_eq(step, "unshare-and-hold")) {
                lease_take(&a->lease, a->volid, activation_here(a), clock_usec(CLOCK_REALTIME));
                activation_store_lease(a, held);
        } else if (is_mine) {
                activation_call_plugin(a, "shared", mark_shared);
        } else {
                mark_shared(a);
        }
}
