/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Migrating a volume from one node to another under a ticket: prepare, commit, abort, and recover, which does whatever
 * the two records ask of this node. All of it runs under the volume's lock. Each step is one write or one call of the
 * plugin and can be repeated. ticket_next() derives the next step from the records alone, so nothing else has to
 * survive a crash.
 */
#include "core/volume/activation.h"

#include <errno.h>
#include <string.h>

#include "base/fault.h"
#include "base/log.h"
#include "wire/json-build.h"

static int store_ticket(Job *j, VolumeJob *v, enum ticket_state state, struct storaged_error *err)
{
        v->records->ticket.state = state;
        return job_store_records(j, v->records, RECORDS_TICKET, v->lock, err);
}

static int pass(const VolumeJob *v, const char *point, struct storaged_error *err)
{
        int r = fault_point(point);

        return r < 0 ? error_set(err, r, MSG(ON_QUOTED_VOLUME, "volume '%s': %s"), v->volid, strerror(-r)) : 0;
}

/* --- after the decision */

static int touch_ticket(Core *c, void *volid, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;

        if (ticket_path(&c->paths, volid, &path) < 0)
                return error_oom(err);
        ticket_touch(path);
        return 0;
}

static int leave(Job *j, VolumeJob *v, struct storaged_error *err)
{
        int r = activation_set_mode(j, v, NULL, err) ?: pass(v, "ticket.left", err) ?: activation_leave(j, v, err);

        return r ?: job_in_io_thread(j, touch_ticket, v->records->ticket.volume, err);
}

static int settle(Job *j, VolumeJob *v, struct storaged_error *err)
{
        Lease *lease = &v->records->lease;
        int r = activation_set_mode(j, v, "exclusive", err) ?: pass(v, "ticket.settled", err);

        /* Aborted before the target joined: `from` would still name the migration before this one. */
        if (r >= 0 && v->records->ticket.state == TICKET_ABORTING && lease->from[0]) {
                lease->from[0] = '\0';
                r = job_store_records(j, v->records, RECORDS_LEASE, v->lock, err);
        }
        return r ?: store_ticket(j, v, TICKET_NONE, err);
}

/* Does what the records ask of this node, until it is the other node's turn. */
static int advance(Job *j, VolumeJob *v, struct storaged_error *err)
{
        /* Only the recovery decides an expired ticket, because it has looked where the guest is. */
        int64_t guest = json_get_int(v->args, "guest", TICKET_GUEST_MIGRATING);
        const Ticket *t = &v->records->ticket;
        int r = 0;

        while (r >= 0) {
                enum ticket_step step = ticket_next(t, &v->records->lease, v->core->node,
                                                    guest == TICKET_GUEST_ARRIVED ? t->target : NULL,
                                                    guest == TICKET_GUEST_MIGRATING ? 0 : v->access.now_s);

                switch (step) {
                case TICKET_WAIT:
                        return 0;
                case TICKET_LEAVE:
                        r = leave(j, v, err);
                        break;
                case TICKET_SETTLE:
                        r = settle(j, v, err);
                        break;
                case TICKET_COMMIT:
                case TICKET_ABORT:
                        log_warning("volume '%s': its migration from node '%s' to '%s' has expired without commit or "
                                    "abort: %s",
                                    v->volid, t->source, t->target,
                                    step == TICKET_COMMIT ? "committed, because the guest is on the target"
                                                          : "aborted");
                        r = store_ticket(j, v, step == TICKET_COMMIT ? TICKET_COMMITTING : TICKET_ABORTING, err);
                        break;
                case TICKET_DROP:
                        log_warning("volume '%s': removing a migration ticket from node '%s' to '%s' whose lease no "
                                    "longer exists",
                                    v->volid, t->source, t->target);
                        r = store_ticket(j, v, TICKET_NONE, err);
                        break;
                }
        }
        return r;
}

/* --- the steps that callers ask for */

/* The ticket is written once the plugin here allows a second node. */
static int prepare(Job *j, VolumeJob *v, struct storaged_error *err)
{
        const char *target = json_get_string(v->args, "target");
        int r;

        if (!target)
                return error_set_param(err, -EINVAL, "target", MSG(NO_TARGET_NODE_GIVEN, "no target node was given"));
        r = ticket_prepare(&v->records->ticket, &v->records->lease, v->core->node, target, v->access.now_s,
                           json_get_uint(v->args, "life", TICKET_LIFE_S), err);
        r = r ?: activation_set_mode(j, v, "shared", err) ?: pass(v, "ticket.opened", err);
        return r ?: store_ticket(j, v, TICKET_PREPARED, err);
}

static int decide(Job *j, VolumeJob *v, enum ticket_state decision, struct storaged_error *err)
{
        const char *target = json_get_string(v->args, "target");
        const Lease *l = &v->records->lease;
        Ticket *t = &v->records->ticket;
        enum ticket_state was = t->state;
        int r = ticket_is_for(t, l) ? ticket_decide(t, l, decision, target, err)
                                    : ticket_check_done(l, decision, target, err);

        if (r >= 0 && t->state != was)
                r = store_ticket(j, v, t->state, err);
        return r ?: advance(j, v, err);
}

static int recover(Job *j, VolumeJob *v, struct storaged_error *err)
{
        Ticket *t = &v->records->ticket;

        /*
         * The guest was looked for before the lock was taken. If the ticket has been renewed or replaced since, the
         * result says nothing about the present one. The next run of the recovery looks again.
         */
        if (json_get_uint(v->args, "expires", t->expires) != t->expires)
                return 0;
        if (json_get_int(v->args, "guest", TICKET_GUEST_STAYED) != TICKET_GUEST_MIGRATING ||
            !ticket_is_expiring(t, &v->records->lease, v->core->node, v->access.now_s))
                return advance(j, v, err);
        t->expires = v->access.now_s + TICKET_RENEWAL_S;
        return store_ticket(j, v, TICKET_PREPARED, err);
}

/* A guest here has the lease or the record of a shared disk at every moment, so a crash does no harm. */
static int change_sharing(Job *j, VolumeJob *v, const char *step, struct storaged_error *err)
{
        bool is_shared = str_eq(step, "share");
        int r = 0;

        if (str_eq(step, "unshare-and-hold"))
                r = activation_enter(j, v, ACCESS_TAKE, err);
        else if (is_shared && lease_holds(&v->records->lease, v->core->node))
                r = activation_set_mode(j, v, "shared", err);
        v->records->is_shared_disk = is_shared;
        r = r ?: job_store_records(j, v->records, RECORDS_SHARED_DISK, v->lock, err);
        return r < 0 || !is_shared ? r : activation_leave(j, v, err);
}

static const char *or_null(const char *text)
{
        return *text ? text : NULL;
}

static json_object *make_row(const VolumeRecords *r, bool is_commit, bool is_renewed)
{
        const Ticket *t = &r->ticket;
        const char *state = r->is_shared_disk         ? "shared"
                            : t->state != TICKET_NONE ? ticket_state_to_string(t->state)
                            : is_commit               ? "committed"
                                                      : "aborted";
        json_object *row =
                TEXTS("volume", r->ids[0].volid, "state", state, "source", or_null(t->source), "target",
                      or_null(t->target), "node", or_null(r->lease.node), "partner", or_null(r->lease.partner));

        if (t->state == TICKET_PREPARED)
                row = json_with(row, "expires", json_object_new_uint64(t->expires));
        return is_renewed ? json_with(row, "renewed", json_object_new_int(1)) : row;
}

int handover_run(Job *j, VolumeJob *v, json_object **ret, struct storaged_error *err)
{
        const VolumeRecords *records = v->records;
        const char *step = json_get_string(v->args, "step");
        bool is_commit = str_eq(step, "commit"), is_prepare = str_eq(step, "prepare");
        bool is_renewed = is_prepare && ticket_is_for(&records->ticket, &records->lease);
        int r = volume_access_next(records, &v->access, err);

        if (r < 0)
                return r;
        if (records->is_local)
                return error_set_param(
                        err, -EINVAL, "volume",
                        MSG(STORAGE_NOT_SHARED_MIGRATED, "storage '%s' is not shared: its volumes can't be migrated"),
                        v->storage);
        if (str_eq(step, "share") || str_skip(step, "unshare"))
                return change_sharing(j, v, step, err);
        if (str_eq(step, "recover"))
                r = recover(j, v, err);
        else if (!records->is_shared_disk)
                r = is_prepare ? prepare(j, v, err)
                               : decide(j, v, is_commit ? TICKET_COMMITTING : TICKET_ABORTING, err);
        if (r < 0)
                return r;
        *ret = make_row(records, is_commit, is_renewed);
        return *ret ? 0 : error_oom(err);
}
