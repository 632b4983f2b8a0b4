/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A migration that storaged runs itself has a journal, which decides what happens to its tickets. For any other
 * migration, such as one by `qm migrate` or virsh, lost-peer-rules.c decides from the guest's state.
 */
#include "modules/migration/lost-peer.h"

#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/nodes/nodes.h"
#include "core/record-kinds.h"
#include "core/volume/migrate.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "modules/guest-control/control.h"
#include "modules/guest/record-kinds.h"
#include "modules/migration/lost-peer-rules.h"
#include "modules/migration/parts.h"
#include "modules/migration/relay.h"

/* Proxmox VE's HA moves no guest in the first minute after a loss. */
#define JUST_LOST_USEC (30 * USEC_PER_SEC)
#define OTHER_NODE_WAIT_USEC (10 * USEC_PER_SEC)
#define JOURNAL_LOCK_USEC USEC_PER_SEC
#define PAUSE_USEC (200 * USEC_PER_MSEC)
#define STEPS_MAX 25 /* a step is repeated while QEMU is still ending, or cancelling its migration */

static bool is_long_gone(const Core *c, const char *node)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        return node_check_gone(c, node, &ignored) == NODE_E_GONE;
}

static bool is_just_lost(const Core *c, const char *node)
{
        const Member *m = membership_find(c->members, node);

        return m && m->gone_usec > 0 && now_usec() < m->gone_usec + JUST_LOST_USEC;
}

/* A node that has shut down has ended the guests that it was migrating, whoever manages them. */
static int has_proof(Job *j, const Settling *s, const char *volid, const char *node, struct storaged_error *err)
{
        const Settling question = { volid, s->word, .is_for_ha_guest = true };

        return TRY(job_settle_find_proof(j, &question, volid, node, err)) != PROOF_NONE;
}

/* --- the journals of the migrations that storaged runs itself */

/* Returns 1 if the lost node can write to none of the migration's shared volumes, and there are any. */
static int has_proof_for_all(Job *j, const Settling *s, const Migration *m, const char *node,
                             struct storaged_error *err)
{
        VEC_EACH (volid, &m->volumes)
                if (!TRY(has_proof(j, s, *volid, node, err)))
                        return 0;
        return m->volumes.n > 0;
}

/* The source never hands the guest over unless the target confirms that, so this needs no proof to be safe. */
static int discard_waiting_copy(Job *j, const char *id, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(migration_deinit) Migration m = { 0 };
        int r;

        TRY(job_migration_lock(j, id, JOURNAL_LOCK_USEC, &lock, err));
        r = migration_load(job_get_core(j), id, &m, err);
        if (r < 0 || m.state != MIGRATION_WAITING)
                return r == -ENOENT ? 0 : r;
        log_warning("guest %s: giving up its migration from the lost node '%s'", m.name, m.source);
        TRY(job_receive_end(j, &m, err));
        return job_migration_decide(j, &m, MIGRATE_ABORT, err);
}

static int settle_journal(Job *j, const Settling *s, const Migration *m, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        const char *peer = migration_is_outgoing(m) ? m->target : m->source;
        bool is_proven;

        /* In the other states, this node finishes its part without the other node. */
        if (m->state != MIGRATION_WAITING && m->state != MIGRATION_SENDING && m->state != MIGRATION_HANDING)
                return 0;
        if (!settle_is_lost(c, peer))
                return 0;
        is_proven = TRY(has_proof_for_all(j, s, m, peer, err)) > 0;
        if (m->state == MIGRATION_HANDING) {
                /* The journal stays, because only the target can tell whether it has the guest. */
                if (is_proven && membership_find(c->members, peer))
                        return job_migration_decide(j, m, MIGRATE_COMMIT, err);
                return m->volumes.n > 0 ? SETTLE_E_PENDING : 0;
        }
        if (!is_proven && !is_long_gone(c, peer))
                return SETTLE_E_PENDING;
        if (m->state == MIGRATION_WAITING)
                return discard_waiting_copy(j, m->id, err);
        free(relay_stop(c, m)); /* libvirt then gives up, and send.c takes the guest back */
        return SETTLE_E_PENDING;
}

static int settle_journals(Job *j, const Settling *s, struct storaged_error *err)
{
        AUTO(migrations_deinit) Migrations all = { 0 };
        SettleResults results = { 0 };

        TRY(migrations_load(job_get_core(j), &all, err));
        VEC_EACH (m, &all) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (!s->volid || strlist_has(&m->volumes, s->volid))
                        settle_note(&results, settle_journal(j, s, m, &why), &why);
        }
        return settle_sum_up(&results, err);
}

/* --- the tickets of all migrations */

typedef struct LostPeer {
        const Settling *settling;
        const VolumeRecords *records;
        const char *node;
        MigratingCopy copy;
        LostPeerFacts facts;
} LostPeer;

static void lost_peer_deinit(LostPeer *p)
{
        migrating_copy_deinit(&p->copy);
}

static int find_config(Job *j, const Ticket *t, LostPeerFacts *f, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory configs = { 0 };
        const Guest *g;

        TRY(job_inventory_of_configs(j, t->volume, &configs, err));
        if ((g = inventory_find_configured(&configs, t->volume, t->source)))
                f->config = CONFIG_ON_SOURCE;
        else if ((g = inventory_find_configured(&configs, t->volume, t->target)))
                f->config = CONFIG_ON_TARGET;
        else if ((g = inventory_find_configured(&configs, t->volume, NULL)))
                f->config = CONFIG_ON_THIRD_NODE;
        f->has_migrate_lock = g && str_eq(g->lock, "migrate");
        return 0;
}

static int collect_facts(Job *j, LostPeer *p, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const Ticket *t = &p->records->ticket;
        LostPeerFacts *f = &p->facts;

        f->is_source = str_eq(t->source, c->node);
        f->ticket = t->state;
        f->has_target_joined = volume_get_target(p->records) != NULL;
        f->has_proof = TRY(has_proof(j, p->settling, t->volume, p->node, err)) > 0;
        f->is_long_gone = is_long_gone(c, p->node);
        f->is_just_lost = is_just_lost(c, p->node);
        TRY(find_config(j, t, f, err));
        /* The copy comes last, because it is what changes fastest. */
        TRY(job_migrating_copy_find(j, t->volume, f->is_source, &p->copy, err));
        f->copy = p->copy.state;
        return 0;
}

static int decide(Job *j, const LostPeer *p, enum migrate_op op, struct storaged_error *err)
{
        const Ticket *t = &p->records->ticket;

        log_warning("volume '%s': %s its migration from node '%s' to '%s', because node '%s' is lost", t->volume,
                    op == MIGRATE_COMMIT ? "committing" : "aborting", t->source, t->target, p->node);
        return job_migrate_volume(j, &(MigrateCall) { op, t->volume, .target = t->target }, err);
}

static int take_over(Job *j, const LostPeer *p, struct storaged_error *err)
{
        json_object *args =
                settle_make_takeover_args(&(Settling) { .word = p->settling->word, .is_for_ha_guest = true });

        return job_volume_by_id(j, (VolumeCall) { VOLUME_ACTIVATE }, p->records->volid, args, NULL, err);
}

static int take_step(Job *j, const LostPeer *p, enum lost_peer_step step, struct storaged_error *err)
{
        AUTO(guest_control_deinit) GuestControl control = { p->copy.guest, PAUSE_MIGRATION };

        switch (step) {
        case LOST_PEER_DONE:
        case LOST_PEER_WAIT:
                break;
        case LOST_PEER_CANCEL:
                log_warning("guest %s: cancelling its migration to the lost node '%s'", p->copy.guest->id, p->node);
                TRY(job_migrating_copy_cancel(j, &p->copy, err));
                return job_sleep(j, PAUSE_USEC, err);
        case LOST_PEER_END_COPY:
                log_warning("guest %s: ending the copy that its migration with the lost node '%s' has left here",
                            p->copy.guest->id, p->node);
                TRY(job_migrating_copy_end(j, &p->copy, err));
                return job_sleep(j, PAUSE_USEC, err);
        case LOST_PEER_RESUME_COPY:
                log_warning("guest %s: resuming it, because node '%s' had handed it over before it was lost",
                            p->copy.guest->id, p->node);
                return job_guest_resume(j, &control, err);
        case LOST_PEER_COMMIT:
                return decide(j, p, MIGRATE_COMMIT, err);
        case LOST_PEER_ABORT:
                return decide(j, p, MIGRATE_ABORT, err);
        case LOST_PEER_TAKE_OVER:
                return take_over(j, p, err);
        }
        return 0;
}

/* Returns the lost node of the volume's migration if the other node is not lost, and else NULL. */
static const char *find_lost_peer(const Core *c, const VolumeRecords *v)
{
        const Ticket *t = &v->ticket;

        if (!volume_is_migrating(v) || settle_is_lost(c, t->source) == settle_is_lost(c, t->target))
                return NULL;
        return settle_is_lost(c, t->source) ? t->source : t->target;
}

static bool takes_part(const Core *c, const Ticket *t)
{
        return str_eq(t->source, c->node) || str_eq(t->target, c->node);
}

/* Takes one step, and returns it. */
static int advance(Job *j, const Settling *s, const char *volid, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;
        AUTO(lost_peer_deinit) LostPeer p = { s };
        Core *c = job_get_core(j);
        enum lost_peer_step step;

        TRY(job_read_lease(j, volid, &v, err));
        p.records = v;
        p.node = find_lost_peer(c, v);
        if (!p.node || !takes_part(c, &v->ticket))
                return LOST_PEER_DONE;
        if (v->ticket.state == TICKET_PREPARED && migration_has_volume(c, volid))
                return LOST_PEER_WAIT;
        TRY(collect_facts(j, &p, err));
        if (!settle_is_lost(c, p.node))
                return LOST_PEER_DONE; /* it has returned meanwhile */
        step = lost_peer_next(&p.facts);
        TRY(take_step(j, &p, step, err));
        return (int) step;
}

static int settle_own_ticket(Job *j, const Settling *s, const char *volid, struct storaged_error *err)
{
        for (unsigned i = 0; i < STEPS_MAX; i++) {
                const int step = TRY(advance(j, s, volid, err));

                if (step == LOST_PEER_DONE)
                        return 0;
                if (step == LOST_PEER_WAIT)
                        break;
        }
        return SETTLE_E_PENDING;
}

/* On a third node: the node that is left of the migration settles it in the background, so wait a little for that. */
static int await_other_node(Job *j, const char *volid, struct storaged_error *err)
{
        const uint64_t end_usec = now_usec() + OTHER_NODE_WAIT_USEC;
        const Core *c = job_get_core(j);

        for (;;) {
                AUTO(freep) VolumeRecords *v = NULL;

                TRY(job_read_lease(j, volid, &v, err));
                if (!find_lost_peer(c, v) || takes_part(c, &v->ticket) || !volume_get_target(v))
                        return 0;
                if (now_usec() >= end_usec)
                        return SETTLE_E_PENDING;
                TRY(job_sleep(j, PAUSE_USEC, err));
        }
}

static int list_tickets(Core *c, void *volumes, struct storaged_error *err)
{
        const int r = ticket_list(&c->paths, volumes);

        return r < 0 ? error_set(err, r, MSG(CANNOT_READ_MIGRATION_TICKETS, "can't read the migration tickets: %s"),
                                 strerror(-r))
                     : 0;
}

static int settle_tickets(Job *j, const Settling *s, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT;
        SettleResults results = { 0 };

        if (s->volid) {
                const int r = TRY(settle_own_ticket(j, s, s->volid, err));

                return r > 0 ? r : await_other_node(j, s->volid, err);
        }
        TRY(job_in_io_thread(j, list_tickets, &volumes, err));
        VEC_EACH (volid, &volumes) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                settle_note(&results, settle_own_ticket(j, s, *volid, &why), &why);
        }
        return settle_sum_up(&results, err);
}

const Settler migration_settlers[] = {
        { &migration_record_kind, settle_journals },
        { &ticket_record_kind, settle_tickets },
        { 0 },
};
