/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stores the cluster's identity in the replicated file tree. Whenever the daemons form a new group (a new "term"), this
 * file's code excludes removed nodes and nodes of other clusters.
 *
 * The identity is set in two steps. The first member proposes an identity once storaged has created the cluster's
 * certificate authority. It confirms the identity when all configured nodes have stored it.
 *
 * Nodes are refused only after the identity is confirmed, because a proposal that was lost in a split or a crash must
 * not lock a member out.
 */
#include "clusterfs/engine/engine-parts.h"

#include <errno.h>

#include "base/clock.h"
#include "base/log.h"
#include "clusterfs/engine/foreign-nodes.h"

#define AUTHORITY_FILE CLUSTER_ID_DIR "/ca.crt"

static ClusterId parse_id(const Node *n)
{
        return n && n->content ? cluster_id_parse(n->content->data, n->content->size) : (ClusterId) { 0 };
}

void engine_add_identity(const Engine *e, MemberState *s)
{
        const Node *removed = tree_resolve(e->tree, CLUSTER_REMOVED_FILE);

        s->has_identity = true;
        s->id = parse_id(tree_resolve(e->tree, CLUSTER_ID_FILE));
        if (removed && removed->content)
                removals_parse(removed->content->data, removed->content->size, &s->removed);
}

/* --- proposing and confirming the cluster's identity */

void engine_identity_on_change(Engine *e, const char *path)
{
        e->is_identity_due |= str_eq(path, AUTHORITY_FILE);
}

static bool is_proposer(const Engine *e)
{
        for (size_t i = 0; i < e->peers.n; i++) {
                const Peer *p = &e->peers.items[i];

                if (p->is_admitted && p->member.nodeid < engine_nodeid(e))
                        return false;
        }
        return true;
}

static bool is_stored_by_all(const Engine *e, uint64_t index)
{
        /*
         * Start at 1 to count this node, which stores the proposed identity no later than it stores the confirmation.
         */
        size_t n = 1;

        for (size_t i = 0; i < e->peers.n; i++) {
                const Peer *p = &e->peers.items[i];

                n += p->is_admitted && p->member.nodeid != engine_nodeid(e) && p->acked >= index;
        }
        return n >= corosync_info(e->corosync)->nodes.n;
}

/*
 * Sends the file with the cluster's identity directly to all daemons of the group. It is not queued as a Change,
 * because a Change is sent again after the group has re-formed (in the next term). By then, another member may have
 * proposed its own identity.
 */
static void send_id(Engine *e, const Node *dir, const ClusterId *id)
{
        char line[CLUSTER_ID_LINE_MAX];
        const Op op = { .type = OP_PUT,
                        .ino = dir->ino,
                        .name = CLUSTER_ID_NAME,
                        .name_len = strlen(CLUSTER_ID_NAME),
                        .mtime = (int64_t) clock_usec(CLOCK_REALTIME) * 1000,
                        .data = (const uint8_t *) line,
                        .data_len = cluster_id_format(id, line) };
        StrBuf b = STRBUF_INIT;

        op_encode(&b, &op);
        /* Ignore a failure, because the identity is sent again when the group next re-forms (in the next term). */
        (void) engine_send(e, FRAME_CHANGE, FRAME_FLAG_ACK, 0, &b, false);
}

void engine_make_identity(Engine *e)
{
        const Node *authority, *file;
        ClusterId id;

        if (!e->is_identity_due)
                return;
        if (e->phase != PHASE_ACTIVE || !e->is_open || engine_can_write(e) < 0)
                return;
        authority = tree_resolve(e->tree, AUTHORITY_FILE);
        file = tree_resolve(e->tree, CLUSTER_ID_FILE);
        id = parse_id(file);
        if (!authority || id.is_confirmed || !is_proposer(e)) {
                e->is_identity_due = false;
        } else if (!id.text[0]) {
                if (e->proposed_term != e->term.term && cluster_id_make(&id) == 0)
                        send_id(e, authority->parent, &id);
                e->proposed_term = e->term.term;
        } else if (is_stored_by_all(e, file->version.index)) {
                id.is_confirmed = true;
                send_id(e, authority->parent, &id);
                e->is_identity_due = false;
                log_info("the cluster's identity is %s", id.text);
        }
}

/* --- refusing foreign and removed nodes */

static const char *const reasons[] = {
        [ORIGIN_FOREIGN] = "has the tree of another cluster", [ORIGIN_REMOVED] = "was removed from the cluster"
};

static void stay_out(Engine *e)
{
        e->phase = PHASE_REFUSED;
        e->is_refused = e->was_cut_off = true;
        change_list_fail(&e->sent, -EACCES);
        change_list_fail(&e->applied, -EACCES);
        if (e->events.membership)
                e->events.membership(e->events.userdata);
}

static void refuse(Engine *e, const MemberState *s, enum stranger why)
{
        Peer *p = engine_find_peer(e, (Member) { s->nodeid, s->pid });

        p->is_stranger = true;
        if (s->nodeid != engine_nodeid(e)) {
                log_warning("node id %u %s: refused", s->nodeid, reasons[why]);
                return;
        }
        log_error("this node %s: the members refuse it, and it stays read-only. See IDENTITY in clusterfs(8)",
                  reasons[why]);
        stay_out(e);
        corosync_restart(e->corosync);
}

/*
 * Refuses the group members that don't belong to the cluster. Returns false if replication can't start (no term can
 * begin) with the current set of members.
 */
bool engine_refuse_foreign_nodes(Engine *e)
{
        AUTO(freep) MemberState *states = calloc(e->peers.n, sizeof(MemberState));
        enum stranger found[SYNC_MEMBERS_MAX];
        size_t n = 0;

        if (!states) {
                corosync_restart(e->corosync);
                return false;
        }
        for (size_t i = 0; i < e->peers.n; i++)
                if (e->peers.items[i].has_state)
                        states[n++] = e->peers.items[i].state;
        if (!foreign_nodes_find(states, n, found)) {
                log_error("the nodes have the trees of different clusters, and none has a majority: read-only. See "
                          "IDENTITY in clusterfs(8)");
                stay_out(e);
                return false;
        }
        for (size_t i = 0; i < n; i++)
                if (found[i] != ORIGIN_MEMBER)
                        refuse(e, &states[i], found[i]);
        for (size_t i = 0; i < e->peers.n; i++)
                e->peers.items[i].is_excused |= e->peers.items[i].is_stranger;
        return e->phase == PHASE_WAIT;
}
