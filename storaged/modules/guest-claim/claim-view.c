/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs one step of acquiring or releasing a volume for a guest. A step takes the volume's lock, reads the volume's
 * state, and decides what to do. It then passes the lock on to the call that carries the decision out. While a node
 * holds the lock, it never asks another node for a change, because the other node would need the same lock.
 */
#include "base/try.h"
#include "modules/guest-claim/claim-parts.h"

#include <errno.h>
#include <stdlib.h>

#include "base/log.h"
#include "core/nodes/node-call.h"
#include "core/nodes/nodes.h"
#include "core/volume/lock.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"

#define LOCK_WAIT_MIN_USEC (5 * USEC_PER_SEC)

void claim_view_deinit(ClaimView *v)
{
        (void) cluster_lock_release(v->lock);
        free(v->records);
        inventory_deinit(&v->configs);
}

int claim_view_open(Job *j, const Claim *c, ClaimView *ret, struct storaged_error *err)
{
        uint64_t used_usec = now_usec() - c->begin_usec + LOCK_WAIT_MIN_USEC;
        uint64_t wait_usec = LOCK_WAIT_MIN_USEC + (used_usec < CLAIM_WAIT_USEC ? CLAIM_WAIT_USEC - used_usec : 0);

        TRY(node_check_quorum(c->core, NULL, err));
        TRY(job_lock_volume(j, c->volid, LOCK_ACTIVATION, wait_usec, &ret->lock, err));
        TRY(job_read_records(j, c->volid, &ret->records, err));
        return job_inventory_of_configs(j, c->volid, &ret->configs, err);
}

int claim_run(Job *j, const Claim *c, ClaimView *v, enum volume_op op, json_object *args, struct storaged_error *err)
{
        VolumeCall call = c->call;

        call.op = op;
        call.args = args;
        call.lock = v ? &v->lock : NULL;
        return job_volume(j, &call, NULL, err);
}

int claim_run_step(Job *j, const Claim *c, ClaimView *v, const char *step, struct storaged_error *err)
{
        AUTO_JSON *args = json_empty_object();

        JSON_SET(args, J_STRING("step", step));
        return claim_run(j, c, v, VOLUME_HANDOVER, args, err);
}

int claim_ask(Job *j, const Claim *c, const char *node, const char *verb, const char *target,
              struct storaged_error *err)
{
        const NodeCall call = { .node = node,
                                .method = "POST",
                                .path = { "storage", c->storage, verb },
                                .form = { { "volume", c->volid }, { "target", target } } };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = job_node_call(j, &call, NULL, &why);

        if (r == -EIO) /* the node has refused */
                return error_quote(err, -EBUSY, &why, "%s", why.text);
        if (r == -ECANCELED || r == -ENOMEM)
                return error_quote(err, r, &why, "%s", why.text);
        if (r < 0)
                return error_quote(err, -EHOSTDOWN, &why,
                                   "volume '%s': " MSG(CANNOT_ASK_NODE, "can't ask node '%s' for it: %s"), c->volid,
                                   node, why.text);
        return 0;
}

int claim_check_unused(Job *j, const Claim *c, const char *node, struct storaged_error *err)
{
        InventoryQuery q = { .depth = INVENTORY_PROCESSES, .volid = c->volid, .node = node };
        AUTO(inventory_deinit) Inventory guests = { 0 };
        int r = str_eq(node, c->core->node) ? job_inventory_here(j, &q, &guests, err)
                                            : job_inventory(j, &q, &guests, err);
        const Guest *user = r < 0 ? NULL : inventory_find_user(&guests, c->volid, node);

        return user ? claim_check_release(&(ReleaseFacts) { .user = user->id }, c->volid, node, err) : r;
}

static bool is_migrating(const Guest *g)
{
        return g && str_eq(g->lock, "migrate");
}

enum ticket_guest claim_locate(const Inventory *configs, const Ticket *t)
{
        const Guest *source = inventory_find_configured(configs, t->volume, t->source);
        const Guest *target = inventory_find_configured(configs, t->volume, t->target);

        if (is_migrating(source) || is_migrating(target))
                return TICKET_GUEST_MIGRATING;
        return target && !source ? TICKET_GUEST_ARRIVED : TICKET_GUEST_STAYED;
}

int job_claim_locate(Job *j, const Ticket *t, enum ticket_guest *ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory configs = { 0 };
        int r = TRY(job_inventory_of_configs(j, t->volume, &configs, err));

        *ret = claim_locate(&configs, t);
        return r;
}

int claim_decide_ticket(Job *j, const Claim *c, ClaimView *v, struct storaged_error *err)
{
        const Ticket *t = &v->records->ticket;

        bool is_commit = claim_decide(v->records, inventory_find_configured(&v->configs, c->volid, t->source),
                                      inventory_find_configured(&v->configs, c->volid, t->target),
                                      c->core->node) == TICKET_COMMITTING;
        const char *leaver = is_commit ? t->source : t->target;

        if (volume_is_held_by(v->records, leaver))
                TRY(claim_check_unused(j, c, leaver, err));
        log_info("volume '%s': %s its migration from node '%s' to '%s'", c->volid,
                 is_commit ? "committing" : "aborting", t->source, t->target);
        return claim_run_step(j, c, v, is_commit ? "commit" : "abort", err);
}
