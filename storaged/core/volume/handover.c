/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Migrating a volume from one node to another under a ticket: prepare, commit, abort, and recover, which does whatever
 * the two records ask of this node. All of it runs under the storage's lock. Each step is one write or one call of the
 * plugin and can be repeated. ticket_next() derives the next step from the records alone, so nothing else has to
 * survive a crash.
 */
#include "core/volume/activation-parts.h"

#include <errno.h>
#include <string.h>

#include "base/fault.h"
#include "base/log.h"
#include "wire/json.h"

static void advance(Activation *a);

static int handover_row(const Activation *a, json_object **ret)
{
        AUTO_JSON *o = json_object_new_object();
        const char *state = a->is_shared_disk                  ? "shared"
                            : a->ticket.state != TICKET_NONE   ? ticket_state_to_string(a->ticket.state)
                            : a->decision == TICKET_COMMITTING ? "committed"
                                                               : "aborted";
        int r = json_add_string(o, "volume", a->volid);

        if (r >= 0)
                r = json_add_string(o, "state", state);
        if (r >= 0 && a->ticket.source[0])
                r = json_add_string(o, "source", a->ticket.source);
        if (r >= 0 && a->ticket.target[0])
                r = json_add_string(o, "target", a->ticket.target);
        if (r >= 0 && a->ticket.state == TICKET_PREPARED)
                r = json_add_uint(o, "expires", a->ticket.expires);
        if (r >= 0 && a->is_renewed)
                r = json_add_bool01(o, "renewed", true);
        if (r >= 0 && lease_is_held(&a->lease))
                r = json_add_string(o, "node", a->lease.node);
        if (r >= 0 && lease_is_shared(&a->lease))
                r = json_add_string(o, "partner", a->lease.partner);
        if (r < 0)
                return r;
        *ret = TAKE(o);
        return 0;
}

static void finish_row(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *row = NULL;
        int r = handover_row(a, &row);

        if (r < 0)
                (void) error_set(&err, r, "out of memory");
        volume_job_end(a->job, row, r < 0 ? &err : NULL);
}

/* The lease has changed, and it may be the other node's turn. */
static void tell_others(Activation *a)
{
        activation_touch_ticket(a, advance);
}

static void left(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r = fault_point("ticket.left");

        if (r < 0) {
                (void) error_set(&err, r, "volume '%s': can't release its lease: %s", a->volid, strerror(-r));
                activation_fail(a, &err);
        } else if (lease_leave(&a->lease, activation_here(a))) {
                activation_store_lease(a, tell_others);
        } else {
                tell_others(a);
        }
}

static void end_ticket(Activation *a)
{
        activation_store_ticket(a, TICKET_NONE, advance);
}

static void settled(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r = fault_point("ticket.settled");

        if (r < 0) {
                (void) error_set(&err, r, "volume '%s': can't end its migration: %s", a->volid, strerror(-r));
                activation_fail(a, &err);
        } else if (a->ticket.state == TICKET_ABORTING && a->lease.from[0]) {
                /* Aborted before the target joined: `from` would still name the migration before this one. */
                a->lease.from[0] = '\0';
                activation_store_lease(a, end_ticket);
        } else {
                end_ticket(a);
        }
}

/* Only the recovery decides an expired ticket, because it has looked where the guest is. */
static enum ticket_step next_step(const Activation *a)
{
        int64_t guest = json_get_int(a->given, "guest", TICKET_GUEST_MIGRATING);

        return ticket_next(&a->ticket, &a->lease, activation_here(a),
                           guest == TICKET_GUEST_ARRIVED ? a->ticket.target : NULL,
                           guest == TICKET_GUEST_MIGRATING ? 0 : activation_wall_s());
}

/* Does what the records ask of this node, until it is the other node's turn. */
static void advance(Activation *a)
{
        enum ticket_step step = next_step(a);

        switch (step) {
        case TICKET_WAIT:
                finish_row(a);
                break;
        case TICKET_LEAVE:
                activation_call_plugin(a, NULL, left);
                break;
        case TICKET_SETTLE:
                activation_call_plugin(a, "exclusive", settled);
                break;
        case TICKET_COMMIT:
        case TICKET_ABORT:
                log_warning("volume '%s': its migration from node '%s' to '%s' has expired without commit or abort: %s",
                            a->volid, a->ticket.source, a->ticket.target,
                            step == TICKET_COMMIT ? "committed, because the guest is on the target" : "aborted");
                activation_store_ticket(a, step == TICKET_COMMIT ? TICKET_COMMITTING : TICKET_ABORTING, advance);
                break;
        case TICKET_DROP:
                log_warning("volume '%s': removing a migration ticket from node '%s' to '%s' whose lease no longer "
                            "exists",
                            a->volid, a->ticket.source, a->ticket.target);
                end_ticket(a);
                break;
        }
}

/* The plugin here allows a second node: now the target may join. */
static void opened(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r = fault_point("ticket.opened");

        if (r < 0) {
                (void) error_set(&err, r, "volume '%s': can't write its ticket: %s", a->volid, strerror(-r));
                activation_fail(a, &err);
        } else {
                activation_store_ticket(a, TICKET_PREPARED, finish_row);
        }
}

static void prepare(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *target = json_get_string(a->given, "target");

        a->is_renewed = ticket_is_for(&a->ticket, &a->lease);
        if (!target)
                (void) error_set_param(&err, -EINVAL, "target", "no target node was given");
        else if (ticket_prepare(&a->ticket, &a->lease, activation_here(a), target, activation_wall_s(),
                                json_get_uint(a->given, "life", TICKET_LIFE_S), &err) >= 0) {
                activation_call_plugin(a, "shared", opened);
                return;
        }
        activation_fail(a, &err);
}

static void decide(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *target = json_get_string(a->given, "target");
        enum ticket_state was = a->ticket.state;
        int r;

        if (!ticket_is_for(&a->ticket, &a->lease))
                r = ticket_check_done(&a->lease, a->decision, target, &err);
        else
                r = ticket_decide(&a->ticket, &a->lease, a->decision, target, &err);
        if (r < 0)
                activation_fail(a, &err);
        else if (a->ticket.state != was)
                activation_store_ticket(a, a->ticket.state, advance);
        else
                advance(a);
}

static void recover(Activation *a)
{
        if (json_get_int(a->given, "guest", TICKET_GUEST_STAYED) != TICKET_GUEST_MIGRATING ||
            !ticket_is_expiring(&a->ticket, &a->lease, activation_here(a), activation_wall_s())) {
                advance(a);
                return;
        }
        a->ticket.expires = activation_wall_s() + TICKET_RENEWAL_S;
        activation_store_ticket(a, TICKET_PREPARED, finish_row);
}

void handover_begin(Activation *a)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *step = json_get_string(a->given, "step");

        a->decision = str_eq(step, "commit") ? TICKET_COMMITTING : TICKET_ABORTING;
        if (!a->ticket_path) {
                (void) error_set_param(&err, -EINVAL, "volume",
                                       "storage '%s' is not shared: its volumes can't be "
                                       "migrated",
                                       a->job->storage);
                activation_fail(a, &err);
        } else if (str_eq(step, "share") || str_skip(step, "unshare")) {
                share_begin(a);
        } else if (str_eq(step, "recover")) {
                recover(a);
        } else if (a->is_shared_disk) {
                finish_row(a);
        } else if (str_eq(step, "prepare")) {
                prepare(a);
        } else {
                decide(a);
        }
}
