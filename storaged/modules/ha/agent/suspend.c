/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Pauses guests that have a virtual watchdog before storaged-guard freezes their processes. QEMU's clock keeps running
 * while its process is frozen, so the virtual watchdog would fire when the process is thawed. Pausing the guest stops
 * that clock.
 *
 * The safety of a failover does not depend on this. storaged-guard remembers the pause for as long as the guest's
 * process lives.
 */
#include "modules/ha/agent/suspend.h"

#include <errno.h>
#include <string.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/each.h"
#include "core/nodes/guard-client.h"
#include "modules/guest-control/control.h"
#include "modules/guest/domain/domain.h"
#include "modules/ha-state/rules/guard.h"
#include "modules/ha/agent/local-resource.h"
#include "modules/ha/module-state.h"

#define LEAD_S 3u /* a guest is paused this long before the guard would freeze it */
#define AT_ONCE 16

typedef struct Round {
        GuardState guard;
        bool is_unfinished;
} Round;

static void round_deinit(Round *round)
{
        guard_state_deinit(&round->guard);
}

static int update_guard(Job *j, void *guest, struct storaged_error *err)
{
        return job_guard_call(j, &(GuardRequest) { .op = GUARD_OP_NAME, .guest = *(GuardGuest *) guest }, -EBADF, NULL,
                              err);
}

static int suspend(Job *j, GuardGuest *g, const char *name, struct storaged_error *err)
{
        Guest guest = { .id = g->id, .owner = GUEST_LIBVIRT };
        AUTO(guest_control_deinit) GuestControl control = { &guest, PAUSE_FREEZE };
        AUTO(domain_deinit) Domain d = { 0 };

        TRY(job_domain_read(j, name, &d, err));
        if (!d.xml || !strstr(d.xml, "<watchdog "))
                return 0;
        guest.uuid = g->suspended = TAKE(d.uuid);
        return job_guest_pause(j, &control, update_guard, g, err);
}

static int suspend_one(Job *j, size_t i, void *data, struct storaged_error *err)
{
        GuardGuest *g = &((Round *) data)->guard.guests.items[i];
        const LocalResource *r = local_resource_find(job_get_core(j), g->id);
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) char *name = NULL;

        (void) err;
        if (g->is_starting || g->suspended)
                return 0;
        if (!r || !local_resource_is_domain(r) || r->migration.is_active)
                return 0;
        name = xstrdup(r->guest.name);
        if (suspend(j, g, name, &why) < 0)
                log_warning("%s: %s", g->id, why.text);
        return 0;
}

static int resume_guest(Job *j, GuestControl *control, struct storaged_error *err)
{
        TRY(job_guard_admit(j, NULL, NULL, now_usec(), err));
        /* Pause again: the freeze may have interrupted the first pause, which must not take effect after the resume. */
        TRY(job_guest_pause(j, control, NULL, NULL, err));
        return job_guest_resume(j, control, err);
}

static int resume_one(Job *j, size_t i, void *data, struct storaged_error *err)
{
        Round *round = data;
        GuardGuest *g = &round->guard.guests.items[i];
        AUTO(freep) char *uuid = TAKE(g->suspended);
        const Guest guest = { .id = g->id, .uuid = uuid, .owner = GUEST_LIBVIRT };
        AUTO(guest_control_deinit) GuestControl control = { &guest, PAUSE_FREEZE };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        if (!uuid)
                return 0;
        r = resume_guest(j, &control, &why);
        if (r >= 0 || r == -EALREADY)
                r = update_guard(j, g, &why);
        round->is_unfinished |= r < 0;
        return job_check_stop(j, err);
}

static uint64_t get_due(const Core *c, const GuardState *guard)
{
        AUTO(freep) char *path = NULL, *bytes = NULL;
        uint64_t quorum_check_usec = 0;
        size_t len = 0;

        path = xasprintf("%s" GUARD_QUORUM_CHECK, c->paths.root);
        if (fs_read_file(path, 64, &bytes, &len) >= 0 && len == sizeof(quorum_check_usec))
                memcpy(&quorum_check_usec, bytes, len);
        return quorum_check_usec + guard->timeout_s * USEC_PER_SEC - (HA_PAUSE_LEAD_S + LEAD_S) * USEC_PER_SEC;
}

static int run(Job *j, void *data, struct storaged_error *err)
{
        AUTO(round_deinit) Round round = { 0 };
        const GuardState *guard = &round.guard;
        Core *c = job_get_core(j);

        (void) data;
        TRY(guard_state_read(c->paths.root, &round.guard, err));
        if (guard->is_paused)
                return 0;
        if (membership_is_majority(c->members)) {
                TRY(job_each(j, guard->guests.n, AT_ONCE, resume_one, &round, err));
                return round.is_unfinished ? BACKGROUND_E_AGAIN : 0;
        }
        /* A guard that requires no majority does not freeze the guests. */
        if (guard->timeout_s == 0 || guard->majority == 0)
                return 0;
        return now_usec() < get_due(c, guard) ? BACKGROUND_E_AGAIN
                                              : job_each(j, guard->guests.n, AT_ONCE, suspend_one, &round, err);
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (ha_module_state(c)->agent)
                background_task_schedule(c, &ha_suspend_background_task, 0);
}

const BackgroundTask ha_suspend_background_task = {
        .name = "ha",
        .id = "suspend",
        .wake_on = WAKE_ON_MEMBERS,
        .on_event = on_event,
        .run = run,
        .retry_first_usec = USEC_PER_SEC / 2,
        .retry_max_usec = USEC_PER_SEC / 2,
};
