/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Remembers which processes have just activated a volume on this node. Until the volume is opened, nothing else shows
 * that it is needed. Meanwhile another task of Proxmox VE may deactivate it, for example to clean up after a refused
 * start.
 *
 * Such a deactivation reports success, but is postponed until these processes have ended or have had time to open the
 * volume. Waiting only for their end could take too long, because a backup process may run for hours after the guest
 * was stopped.
 */
#include "base/alloc.h"
#include "modules/guest-claim/claim-parts.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/vec.h"
#include "host/guest-process.h"
#include "wire/volname.h"

#define START_USEC (120 * USEC_PER_SEC) /* the time that a starting guest gets to open its disks */
#define OPEN_USEC (15 * USEC_PER_SEC)   /* the time that other work, such as a copy, gets to open the volume */
#define RECHECK_USEC (500 * USEC_PER_MSEC)

typedef struct Activation {
        char volid[VOLID_MAX];
        uint64_t guest; /* the guest that the process starts, or 0 */
        pid_t pid;
        uint64_t end_usec;
} Activation;

static VEC(Activation) activations;
static StrList postponed; /* the volumes that are still to be deactivated */

static pid_t get_caller(const Claim *c)
{
        return (pid_t) json_get_uint(c->call.args, "pid", 0);
}

static bool is_pending(const Activation *a, const char *volid)
{
        AUTO(freep) char *started = NULL;

        return now_usec() < a->end_usec && volid_is_same(a->volid, volid) &&
               guest_process_get_start(a->pid, &started) >= 0;
}

static bool is_awaited_by_other(const char *volid, pid_t caller)
{
        VEC_EACH (a, &activations)
                if (a->pid != caller && is_pending(a, volid))
                        return true;
        return false;
}

/* Removes the volume from the postponed ones. Returns whether it was among them. */
static bool take_postponed(const char *volid)
{
        for (size_t i = 0; i < postponed.n; i++)
                if (volid_is_same(postponed.items[i], volid)) {
                        free(postponed.items[i]);
                        VEC_REMOVE(&postponed, i);
                        return true;
                }
        return false;
}

static bool is_postponed(const char *volid)
{
        VEC_EACH (other, &postponed)
                if (volid_is_same(*other, volid))
                        return true;
        return false;
}

void claim_note_activation(const Claim *c)
{
        Activation a = { .guest = c->options.guest, .pid = get_caller(c) };

        (void) take_postponed(c->volid); /* a new activation cancels a postponed deactivation */
        for (size_t i = activations.n; i > 0; i--)
                if (activations.items[i - 1].end_usec <= now_usec())
                        VEC_REMOVE(&activations, i - 1);
        if (a.pid == 0 || json_get_bool(c->call.args, "daemon", false))
                return;
        (void) snprintf(a.volid, sizeof(a.volid), "%s", c->volid);
        a.end_usec = now_usec() + (a.guest > 0 ? START_USEC : OPEN_USEC);
        VEC_APPEND(&activations, a);
}

void claim_forget_activations(const Claim *c)
{
        VEC_EACH (a, &activations)
                if (a->pid == get_caller(c) && volid_is_same(a->volid, c->volid))
                        a->end_usec = 0;
}

/*
 * Returns whether another process is starting `guest` on the volume. The caller's own task is ignored, because one task
 * may start several guests in turn, as a backup does.
 */
bool claim_is_starting(const Claim *c, uint64_t guest)
{
        if (guest == 0)
                return false;
        VEC_EACH (a, &activations)
                if (a->guest == guest && a->pid != get_caller(c) && is_pending(a, c->volid))
                        return true;
        return false;
}

/*
 * Carries out a postponed deactivation. If a guest has started on the volume meanwhile, the deactivation is refused
 * like any other.
 */
static int run_postponed(Job *j, void *volid, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        (void) err;
        if (is_awaited_by_other(volid, 0))
                return BACKGROUND_E_AGAIN;
        if (take_postponed(volid) && job_claim_deactivate(j, volid, &(ClaimOptions) { .settle = true }, &why) < 0)
                log_info("volume '%s' keeps its lease: %s", (const char *) volid, why.text);
        return is_postponed(volid) ? BACKGROUND_E_AGAIN : 0;
}

static const BackgroundTask postponed_background_task = {
        .name = "deactivate-later",
        .run = run_postponed,
        .free_data = free,
        .retry_first_usec = RECHECK_USEC,
        .retry_max_usec = RECHECK_USEC,
};

bool claim_must_postpone(const Claim *c)
{
        const bool is_by_hand = !c->options.settle && get_caller(c) == 0;

        return !is_by_hand && is_awaited_by_other(c->volid, get_caller(c));
}

int claim_postpone_deactivation(const Claim *c)
{
        char *volid;

        if (!is_postponed(c->volid))
                strlist_append(&postponed, c->volid);
        if (background_task_has(c->core, &postponed_background_task, c->volid))
                return 0;
        log_info("volume '%s' stays active for now, because another process has just activated it", c->volid);
        volid = xstrdup(c->volid);
        return background_task_add(c->core, &postponed_background_task, c->volid, volid) == -ENOMEM ? -ENOMEM : 0;
}
