/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Configurations and terms: from "members came or left" to a decision that is the same on every member. engine.c
 * explains the model.
 */
#include "clusterfs/engine/engine-parts.h"

#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/log.h"

Peer *engine_find_peer(Engine *e, Member m)
{
        for (size_t i = 0; i < e->peers.n; i++)
                if (e->peers.items[i].member.nodeid == m.nodeid && e->peers.items[i].member.pid == m.pid)
                        return &e->peers.items[i];
        return NULL;
}

static void lost_quorum(Engine *e)
{
        e->was_cut_off = true;
        change_list_fail(&e->sent, -EACCES);
        /* Applied here, but maybe unknown to the majority: if it is, it is kept as a conflict later. */
        if (e->options.sync == SYNC_FULL)
                change_list_fail(&e->applied, -EACCES);
}

void engine_on_members(void *userdata, const Member *members, size_t n)
{
        Engine *e = userdata;

        engine_split(e, members, n);
        outbox_clear(e->outbox);
        (void) frame_parts_free(e->parts);
        e->parts = frame_parts_new();
        e->donor = donor_free(e->donor);
        e->receiver = receiver_free(e->receiver);
        engine_forget_held(e);
        e->peers.n = 0;
        for (size_t i = 0; i < n; i++)
                (void) VEC_PUSH(&e->peers, ((Peer) { .member = members[i] }));
        e->phase = n ? PHASE_WAIT : PHASE_DOWN;
        engine_pair_on_members(e);
        if (n == 0) {
                e->is_quorate = false;
                lost_quorum(e);
        }
        if (!e->parts)
                corosync_restart(e->corosync);
        e->is_open = false;
        log_info("configuration of %zu members", n);
        engine_watch(e);
        engine_send_state(e);
        if (e->events.membership)
                e->events.membership(e->events.userdata);
}

void engine_on_quorum(void *userdata, bool is_quorate)
{
        Engine *e = userdata;
        bool was = e->is_quorate;

        engine_pair_on_quorum(e);
        is_quorate = engine_pair_is_quorate(e, is_quorate);
        e->is_quorate = is_quorate;
        if (!is_quorate && corosync_is_quorate(e->corosync))
                engine_pair_report_wait(e);
        if (was != is_quorate)
                log_info("%s", is_quorate ? "quorum is there" : "quorum is lost: read-only");
        if (!is_quorate)
                lost_quorum(e);
        if (was != is_quorate)
                engine_watch(e);
        engine_send_state(e);
        if (e->events.membership)
                e->events.membership(e->events.userdata);
}

/* On all nodes alike, the leader's changes of local mode become part of the history that begins here. */
static int adopt_local(void *userdata, Node *n)
{
        Engine *e = userdata;

        if (n->version.term & TREE_TERM_LOCAL) {
                n->version.term = e->term.term;
                db_put(e->db, n, false);
        }
        return 0;
}

static int emit_index(void *userdata, StrBuf *body)
{
        return engine_send(userdata, FRAME_INDEX, 0, 0, body, true);
}

static void begin_term(Engine *e, const SyncDecision *d, size_t n_behind)
{
        if (d->leader_is_local || e->history.is_local)
                (void) tree_walk(e->tree, adopt_local, e);
        e->history.is_local = false;
        e->history.quorate_index = e->tree->version.index;
        e->tree->version.term = e->term.term;
        if (history_add(&e->history, e->term) < 0)
                log_error("out of memory: the history is incomplete");
        db_term(e->db, e->term);
        engine_forget_stored(e);
        e->state_dirty = true;
        if (d->leader == engine_nodeid(e) && n_behind > 0) {
                log_info("sending the tree to %zu members", n_behind);
                if (donor_new(e->tree, &e->history, n_behind, emit_index, e, &e->donor) < 0)
                        log_error("out of memory: can't send the tree");
        }
        engine_become_active(e);
}

static void begin_receive(Engine *e, const SyncDecision *d)
{
        Version v = { .term = d->term.term, .index = d->term.start };

        log_info("taking over the tree of node id %u (index %llu)", d->leader, (unsigned long long) d->term.start);
        e->phase = PHASE_RECEIVE;
        e->pair_role = pair_role_when_behind(e->pair_role); /* until the tree has arrived */
        /*
         * Applied here in a configuration that is not part of the new history: callers must not be told that it
         * succeeded.
         */
        change_list_fail(&e->applied, -EIO);
        if (receiver_new(e->tree, v, &e->receiver) < 0) {
                log_error("out of memory: can't take over the tree of the others");
                corosync_restart(e->corosync);
        }
}

/* All states have arrived: every member takes the same decision, at the same point of the order. */
static void sync_point(Engine *e)
{
        AUTO(freep) MemberState *states = calloc(e->peers.n, sizeof(MemberState));
        AUTO(freep) size_t *at = calloc(e->peers.n, sizeof(size_t)); /* whose state it is */
        size_t self = 0, n_behind = 0, n = 0;
        SyncDecision d;

        if (!states || !at) {
                corosync_restart(e->corosync);
                return;
        }
        for (size_t i = 0; i < e->peers.n; i++) {
                if (e->peers.items[i].is_excused)
                        continue;
                at[n] = i;
                states[n] = e->peers.items[i].state;
                if (states[n].nodeid == engine_nodeid(e))
                        self = n;
                n++;
        }
        sync_decide(states, n, &d);
        for (size_t i = 0; i < n; i++)
                if (e->peers.items[at[i]].is_stranger && states[i].nodeid == d.leader)
                        return; /* it leaves without sending its tree */
        e->term = d.term;
        e->wire = d.wire;
        e->tree->max_bytes = d.max_bytes;
        e->verify_index = 0;
        for (size_t i = 0; i < n; i++) {
                e->peers.items[at[i]].is_admitted = d.admitted[i];
                e->peers.items[at[i]].acked = 0;
                n_behind += d.admitted[i] && !d.in_sync[i];
        }
        if (!d.admitted[self]) {
                e->phase = PHASE_EXCLUDED;
                change_list_fail(&e->sent, -EACCES);
                log_error("the members use protocol version %u, this node supports %u to %u: read-only until it is "
                          "updated "
                          "(or they are)",
                          d.wire, e->options.wire_min, e->options.wire_max);
                if (e->events.membership)
                        e->events.membership(e->events.userdata);
                return;
        }
        if (d.in_sync[self])
                begin_term(e, &d, n_behind);
        else
                begin_receive(e, &d);
        engine_watch(e);
}

void engine_become_active(Engine *e)
{
        e->phase = PHASE_ACTIVE;
        engine_pair_on_active(e);
        corosync_is_well(e->corosync);
        log_info("active in term %llu from index %llu", (unsigned long long) e->term.term,
                 (unsigned long long) e->tree->version.index);
        e->active_usec = now_usec();
        if (e->was_cut_off)
                engine_renew_locks(e);
        e->is_refused = e->was_cut_off = false;
        e->is_identity_due = true;
        if (e->options.wire_max > FRAME_VERSION) {
                StrBuf b = STRBUF_INIT;

                strbuf_adds(&b, "of a kind that no version knows yet");
                (void) engine_send(e, 999, 0, 0, &b, false);
        }
        /* Members that wait for our acknowledgement may have asked before we could give it. */
        e->ack_owed = true;
        if (e->events.membership)
                e->events.membership(e->events.userdata);
}

/* Excused members don't count: the others must be as many as quorum requires, and each must be quorate. */
void engine_try_sync(Engine *e)
{
        size_t n = 0, n_voters = 0;

        /* A lone member may receive a quorate state that it sent before the others left. */
        if (e->peers.n == 1 && !e->is_quorate)
                return;
        for (size_t i = 0; i < e->peers.n; i++)
                if (!e->peers.items[i].is_excused && !e->peers.items[i].has_state)
                        return;
        if (!engine_refuse_foreign_nodes(e))
                return;
        for (size_t i = 0; i < e->peers.n; i++) {
                const Peer *p = &e->peers.items[i];

                if (p->is_excused)
                        continue;
                if (!p->state.is_quorate)
                        return;
                n++;
                n_voters += engine_is_voter(e, p);
        }
        if (n == e->peers.n || corosync_is_enough(e->corosync, n_voters))
                sync_point(e);
}

void engine_deliver_state(Engine *e, Member from, const uint8_t *body, size_t len)
{
        Peer *p = engine_find_peer(e, from);
        uint32_t ring_node;
        uint64_t ring_seq;
        MemberState s;

        if (e->phase != PHASE_WAIT || !p || p->is_excused || e->peers.n > SYNC_MEMBERS_MAX ||
            member_state_decode(body, len, &s) < 0)
                return;
        corosync_ring(e->corosync, &ring_node, &ring_seq);
        if (s.ring_node != ring_node || s.ring_seq != ring_seq)
                return;
        s.nodeid = from.nodeid;
        s.pid = from.pid;
        p->state = s;
        p->has_state = true;
        engine_try_sync(e);
}

/* --- after a split */

/*
 * When members leave, each part of the old configuration may deliver remaining messages of its own members that the
 * other part never sees. So within one term, the tree of a minority may be longer than that of the majority, and the
 * index alone must not decide when they meet again before a new term has begun. Each part applies two rules by itself:
 *
 * - The members that stay together have delivered the same messages (Corosync guarantees it). If they are a majority of
 *   all nodes, they have everything that was acknowledged, and record this with a term of their own, the same on each
 *   of them. Its number is odd, while sync_decide() uses even ones, so it sorts before any term that others begin
 *   meanwhile.
 * - If they are not a majority, nothing after the last message of a member that left can have been acknowledged,
 *   because that takes this member's acknowledgement. It counts as changed alone.
 */

static bool is_among(const Member *members, size_t n, Member m)
{
        for (size_t i = 0; i < n; i++)
                if (members[i].nodeid == m.nodeid && members[i].pid == m.pid)
                        return true;
        return false;
}

/* A different number for a different group, whatever the order of its members. */
static uint64_t mix(Member m)
{
        uint64_t v = ((uint64_t) m.nodeid << 32 | m.pid) * UINT64_C(0x9e3779b97f4a7c15);

        return v ^ v >> 29;
}

/* `members`: the new configuration. Only members that were active took part in what the old one did. */
void engine_split(Engine *e, const Member *members, size_t n)
{
        Term half = { .term = e->term.term + 1, .nonce = e->term.nonce, .start = e->tree->version.index };
        uint64_t agreed = e->term.start; /* every member has it, or is taking it over */
        size_t n_stay = 0, n_voters = 0;

        if (e->phase != PHASE_ACTIVE)
                return;
        for (size_t i = 0; i < e->peers.n; i++) {
                const Peer *p = &e->peers.items[i];

                if (!p->is_stranger && is_among(members, n, p->member)) {
                        n_stay++;
                        n_voters += engine_is_voter(e, p);
                        half.nonce += mix(p->member);
                } else if (p->is_admitted && p->member.nodeid != engine_nodeid(e) && p->last_index > agreed) {
                        agreed = p->last_index;
                }
        }
        if (n_stay == e->peers.n)
                return;
        if (n_voters > cluster_count_voters(corosync_info(e->corosync)) / 2) {
                if (history_add(&e->history, half) < 0)
                        log_error("out of memory: the history is incomplete");
                db_term(e->db, half);
        } else if (agreed < e->tree->version.index) {
                e->history.quorate_index = agreed;
                e->history.is_local = true;
        }
        e->state_dirty = true;
}
