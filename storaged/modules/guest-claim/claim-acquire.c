/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Acquires a volume that is blocked, for example by another node's lease or by a migration ticket. A loop clears one
 * obstacle at a time (claim_next()), and then reads the volume's records again. So it does no harm if an iteration is
 * interrupted, or if another node changes the records meanwhile.
 */
#include "base/alloc.h"
#include "base/try.h"
#include "modules/guest-claim/claim-parts.h"

#include <assert.h>
#include <errno.h>

#include "base/boot-id.h"
#include "base/log.h"
#include "base/macro.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "core/nodes/fenced.h"
#include "core/volume/settle.h"
#include "core/volume/access.h"
#include "core/volume/lapse.h"
#include "core/volume/migrate.h"
#include "core/volume/lock.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define SETTLE_WAIT_USEC (10 * USEC_PER_SEC)
#define BOOT_WAIT_USEC (30 * USEC_PER_SEC)
#define UNFENCE_WAIT_USEC (90 * USEC_PER_SEC)
/* Limits how many obstacles are cleared, because another node may take the volume again and again. */
#define CLEARINGS_MAX 8

/* The result of one attempt to acquire the volume: it has succeeded, cleared an obstacle, or only waited. */
enum { ROUND_DONE, ROUND_CLEARED, ROUND_WAITED };

static bool is_online(const Core *c, const char *node)
{
        const Member *m = membership_find(c->members, node);

        return m && m->is_online && !m->is_local;
}

static bool is_held_by_online_node(const Core *c, const VolumeRecords *v)
{
        return is_online(c, volume_get_holder(v) ?: "") || is_online(c, volume_get_target(v) ?: "");
}

static uint64_t elapsed_usec(const Claim *c)
{
        return now_usec() - c->begin_usec;
}

static int wait_round(Job *j, struct storaged_error *err)
{
        *err = (struct storaged_error) STORAGED_ERROR_INIT;
        TRY(job_sleep(j, USEC_PER_SEC, err));
        return ROUND_WAITED;
}

/*
 * Asks the node that holds the volume's lease to release it. If that node has just rebooted, waits until its storaged
 * has started.
 */
static int ask_holder(Job *j, const Claim *c, ClaimView *v, struct storaged_error *err)
{
        int r;

        v->lock = cluster_lock_release(v->lock);
        r = claim_ask(j, c, volume_get_holder(v->records), "release", NULL, err);
        if (r != -EHOSTDOWN) {
                if (r < 0)
                        return r;
                return ROUND_CLEARED;
        }
        if (inventory_find_configured(&v->configs, c->volid, c->core->node) && elapsed_usec(c) < BOOT_WAIT_USEC)
                return wait_round(j, err);
        return err->code = -EBUSY;
}

/* A failure is only logged. Work that stays unsettled makes the operation refuse, if it is in the way. */
static int settle(Job *j, const Claim *c, enum proof_word word, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (job_settle_volume(j, &(Settling) { c->volid, word }, &why) < 0)
                log_info("%s", why.text);
        return job_check_stop(j, err);
}

/* Tells whether both records have the same holders, in the same tenure. */
static bool has_same_holders(const VolumeRecords *a, const VolumeRecords *b)
{
        const char *holder = volume_get_holder(a);

        return str_eq(holder, volume_get_holder(b)) && str_eq(volume_get_target(a) ?: "", volume_get_target(b) ?: "") &&
               volume_get_tenure(a, holder).generation == volume_get_tenure(b, holder).generation;
}

/*
 * Takes the volume over from the lost nodes that hold its lease. Waiting for a proof only reads, so guests that wait to
 * start cause no writes to the cluster directory.
 */
static int take_over(Job *j, const Claim *c, ClaimView *v, struct storaged_error *err)
{
        AUTO(claim_view_deinit) ClaimView now = { 0 };
        AUTO_JSON *args = NULL;
        enum proof_word word = WORD_NONE;
        int r;

        v->lock = cluster_lock_release(v->lock);
        while ((r = TRY(claim_prove_holders_gone(j, c, v->records, &word, err))) == CLAIM_E_WAIT) {
                AUTO(freep) VolumeRecords *latest = NULL;

                if (elapsed_usec(c) >= CLAIM_WAIT_USEC)
                        return -EBUSY;
                TRY(wait_round(j, err));
                TRY(job_read_lease(j, c->volid, &latest, err));
                if (!has_same_holders(v->records, latest) || is_held_by_online_node(c->core, latest))
                        return ROUND_WAITED;
        }
        *err = (struct storaged_error) STORAGED_ERROR_INIT;
        TRY(settle(j, c, word, err));
        TRY(claim_view_open(j, c, &now, err));
        if (!has_same_holders(v->records, now.records))
                return ROUND_CLEARED;
        args = settle_make_takeover_args(&(Settling) { .word = word });
        r = claim_run(j, c, &now, VOLUME_ACTIVATE, args, err);
        if (r >= 0)
                return ROUND_DONE; /* the new lease has invalidated any migration ticket */
        /* The storage itself may refuse for a while, as a lock manager does until the lost node's lock has expired. */
        if (r != -EBUSY || elapsed_usec(c) >= CLAIM_WAIT_USEC || volume_awaits_administrator(now.records))
                return r;
        return wait_round(j, err);
}

static enum claim_step choose_step(const Claim *c, const ClaimView *v)
{
        const VolumeRecords *r = v->records;

        return claim_next(&(ClaimFacts) {
                .records = r,
                .here = c->core->node,
                .target = c->options.kind == CLAIM_HANDOFF ? c->peer : NULL,
                .guest = volume_is_migrating(r) ? claim_locate(&v->configs, &r->ticket) : TICKET_GUEST_STAYED,
                .is_configured_here = inventory_find_configured(&v->configs, c->volid, c->core->node),
                .is_other_online = is_held_by_online_node(c->core, r),
        });
}

static int clear_one(Job *j, const Claim *c, struct storaged_error *err)
{
        AUTO(claim_view_deinit) ClaimView v = { 0 };

        TRY(claim_view_open(j, c, &v, err));
        switch (choose_step(c, &v)) {
        case CLAIM_PROCEED:
                return ROUND_DONE;
        case CLAIM_TAKE_OVER:
                return take_over(j, c, &v, err);
        case CLAIM_DECIDE:
                TRY(claim_decide_ticket(j, c, &v, err));
                break;
        case CLAIM_ASK:
                return ask_holder(j, c, &v, err);
        case CLAIM_AWAIT:
                v.lock = cluster_lock_release(v.lock);
                if (TRY(job_await_ticket(j, c->volid, SETTLE_WAIT_USEC, err)) == MIGRATE_E_UNSETTLED)
                        return ROUND_DONE;
                break;
        }
        return ROUND_CLEARED;
}

static int clear(Job *j, const Claim *c, struct storaged_error *err)
{
        int r = ROUND_CLEARED;

        TRY(settle(j, c, WORD_NONE, err));
        for (unsigned n = 0; r > ROUND_DONE && n < CLEARINGS_MAX; n += r == ROUND_CLEARED)
                r = clear_one(j, c, err);
        if (r < 0)
                return r;
        return 0;
}

/* Has the other nodes deactivate the volume, which they may have active without a lease. */
static int release_elsewhere(Job *j, const Claim *c, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        const StorageConfig *s = config_find(c->core->config, c->storage);
        size_t n = 0;
        const Member *members = membership_get_members(c->core->members, &n);
        int r = 0;

        for (size_t i = 0; s && i < n; i++)
                if (is_online(c->core, members[i].name) && storage_config_is_enabled_on(s, members[i].name))
                        strlist_append(&nodes, members[i].name);
        for (size_t i = 0; i < nodes.n && r != -ECANCELED; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                r = claim_ask(j, c, nodes.items[i], "release", NULL, &why);
                /*
                 * Only log a failure, because that node may not have the volume active. The next attempt to activate
                 * the volume will show that.
                 */
                if (r < 0)
                        log_info("%s", why.text);
        }
        return job_check_stop(j, err);
}

/*
 * Returns 1 if storaged is moving the disk under its running guest. `qm disk move` then activates the disk once more.
 */
static int is_moving_under_guest(Job *j, const Claim *c, struct storaged_error *err)
{
        InventoryQuery q = { .depth = INVENTORY_PROCESSES, .volid = c->volid };
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO(freep) VolumeRecords *marked = NULL, *records = NULL;

        TRY(job_read_move_state(j, c->volid, &marked, err));
        if (!marked->is_moving)
                return 0;
        TRY(job_read_records(j, c->volid, &records, err));
        if (!records->is_moving || volume_get_place(records, c->core->node) != HELD_HERE)
                return 0;
        TRY(job_inventory_here(j, &q, &guests, err));
        return inventory_find_user(&guests, c->volid, c->core->node) != NULL;
}

static bool is_about_to_be_unfenced(Job *j, const char *node)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *fences = NULL;
        char boot[BOOT_ID_SIZE];

        return job_fenced_read(j, &fences, &ignored) >= 0 && fenced_is_automatic(fences, node) &&
               boot_id_read(boot) >= 0 && fenced_has_rebooted(fences, node, boot);
}

/*
 * Waits until this node, which has rebooted after a fence, is unfenced. Failing instead would leave the guest stopped,
 * because Proxmox VE tries to start each guest only once, as soon as there is quorum.
 */
static int await_unfence(Job *j, const Claim *c, struct storaged_error *err)
{
        while (elapsed_usec(c) < UNFENCE_WAIT_USEC && is_about_to_be_unfenced(j, c->core->node))
                TRY(job_sleep(j, USEC_PER_SEC, err));
        return 0;
}

static int acquire(Job *j, const Claim *c, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *records = NULL;
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        int r;

        TRY(await_unfence(j, c, err));
        TRY(clear(j, c, err));
        r = claim_run(j, c, NULL, VOLUME_ACTIVATE, c->call.args, err);
        if (r != -EBUSY || job_read_records(j, c->volid, &records, &ignored) < 0 || !volume_is_free(records))
                return r;
        /*
         * No lease blocks the volume, so the storage itself has refused. LVM does that if another node has activated
         * the volume without storaged. Have the other nodes deactivate it, and try again.
         */
        *err = (struct storaged_error) STORAGED_ERROR_INIT;
        TRY(release_elsewhere(j, c, err));
        return claim_run(j, c, NULL, VOLUME_ACTIVATE, c->call.args, err);
}

/*
 * Asks the source node of a migration for a ticket, which hands the volume's lease over to this node, and returns 1.
 * Returns 0 if the volume does not come from that node: it was allocated here for a local disk, or the source is in
 * another cluster.
 */
static int ask_source(Job *j, const Claim *c, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory configs = { 0 };

        TRY(job_inventory_of_configs(j, c->volid, &configs, err));
        if (str_eq(c->peer, c->core->node) || !inventory_find_configured(&configs, c->volid, c->peer))
                return 0;
        TRY(claim_ask(j, c, c->peer, "handoff", c->core->node, err));
        return 1;
}

int claim_activate(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const Claim *c = data;
        int r = TRY(c->refusal.code < 0 ? is_moving_under_guest(j, c, err) : ask_source(j, c, err));

        (void) ret;
        if (r > 0)
                return c->refusal.code < 0 ? 0 : claim_run(j, c, NULL, VOLUME_ACTIVATE, c->call.args, err);
        if (c->options.reclaim && c->is_shared)
                return acquire(j, c, err);
        r = TRY(c->is_shared && c->refusal.code < 0 ? job_lapse_ask(j, c->volid, err) : 0);
        if (r != 0)
                return claim_run(j, c, NULL, VOLUME_ACTIVATE, c->call.args, err);
        *err = c->refusal;
        return err->code;
}

int claim_handoff(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *args = json_empty_object();
        AUTO(freep) VolumeRecords *records = NULL;
        const Claim *c = data;

        TRY(job_read_records(j, c->volid, &records, err));
        (void) ret;
        /*
         * Acquire the volume first if necessary. A guest that was started before storaged managed its storage has no
         * lease yet.
         */
        if (volume_get_place(records, c->core->node) != HELD_HERE || records->ticket.state != TICKET_NONE)
                TRY(acquire(j, c, err));
        JSON_SET(args, J_STRING("step", "prepare"), J_STRING("target", c->peer), J_UINT("life", TICKET_RENEWAL_S));
        return claim_run(j, c, NULL, VOLUME_HANDOVER, args, err);
}

static bool may_have_obstacle(const Claim *c, const VolumeRecords *v)
{
        return c->is_shared && !volume_is_free(v) &&
               (volume_get_place(v, c->core->node) != HELD_HERE || v->ticket.state != TICKET_NONE);
}

/* The node that holds the volume together with this one, if it is offline; or NULL. */
static const char *find_lost_partner(const Claim *c, const VolumeRecords *v)
{
        const char *others[2];

        if (!volume_is_held_by(v, c->core->node) || volume_list_other_holders(v, c->core->node, others) == 0)
                return NULL;
        return is_online(c->core, others[0]) ? NULL : others[0];
}

/*
 * Fails unless the volume could be taken over from `node`, an offline node that holds it together with this one. The
 * takeover itself happens after the guest has stopped, since its fence could also block the guest.
 */
static int check_lost_partner(Job *j, const Claim *c, const char *node, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (job_proof_require(j, &(ProofQuestion) { node, c->storage, .volid = c->volid }, &why) >= 0)
                return 0;
        return error_quote(err, -EBUSY, &why, "volume '%s' is part of an interrupted migration: %.700s", c->volid,
                           why.text);
}

int claim_prepare_rollback(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;
        const Claim *c = data;
        const VolumeAccess change = { TO_CHANGE, c->core->node };
        const char *partner;

        (void) ret;
        TRY(settle(j, c, WORD_NONE, err));
        TRY(job_read_records(j, c->volid, &v, err));
        partner = find_lost_partner(c, v);
        if (partner) {
                TRY(volume_access_check_op_locks(&v->holds, c->volid, &change, err));
                return check_lost_partner(j, c, partner, err);
        }
        if (may_have_obstacle(c, v)) {
                free(TAKE(v));
                TRY(clear(j, c, err));
                TRY(job_read_records(j, c->volid, &v, err));
        }
        return volume_access_next(v, &change, err);
}

int claim_before_takeover(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const Claim *c = data;

        (void) ret;
        return settle(j, c, json_get_string(c->call.args, "dead_nodes") ? WORD_NAMED : WORD_VOUCHED, err);
}

int claim_before_change(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *records = NULL;
        const Claim *c = data;
        int r;

        (void) ret;
        if (!c->options.reclaim) {
                TRY(job_read_lease(j, c->volid, &records, err));
                if (records->ticket.state != TICKET_NONE)
                        TRY(job_await_ticket(j, c->volid, MIGRATE_SETTLE_USEC, err));
                if (volume_may_have_lapsed(records, NULL))
                        TRY(job_lapse_ask(j, c->volid, err));
                return 0;
        }
        TRY(job_read_records(j, c->volid, &records, err));
        if (!may_have_obstacle(c, records))
                return 0;
        r = clear(j, c, err);
        if (r < 0)
                log_info("%s", err->text);
        return r;
}
