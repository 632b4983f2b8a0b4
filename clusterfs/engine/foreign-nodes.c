/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the group members that belong to another cluster. Each member checks the others against its own file tree. From
 * a foreign node's point of view all others are foreign, so we use the verdict of the member that is refused by the
 * fewest members.
 *
 * We can't simply trust the member with the newest tree. A tree's age is given by the number of its replication term,
 * and a node that ran alone can have reached any number.
 */
#include "clusterfs/engine/foreign-nodes.h"

/*
 * Returns whether the file tree of `b` belongs to another cluster than that of `a`. A cluster's identity is confirmed
 * only after all members have stored it. So a tree that lacks a confirmed identity is either an older tree, which will
 * be replaced, or the tree of another cluster.
 */
static bool is_foreign_to(const MemberState *a, const MemberState *b)
{
        return a->id.is_confirmed && !str_eq(a->id.text, b->id.text) && (b->id.is_confirmed || sync_compare(b, a) > 0);
}

static enum stranger classify_member(const MemberState *by, const MemberState *s)
{
        if (!by->has_identity || !s->has_identity)
                return ORIGIN_MEMBER;
        if (is_foreign_to(by, s) || is_foreign_to(s, by))
                return ORIGIN_FOREIGN;
        /*
         * Check the list of removed nodes only for a node that has replicated before (last.term > 0). A node that joins
         * anew does not count as removed.
         */
        for (size_t i = 0; s->last.term > 0 && i < by->removed.n; i++)
                if (by->removed.items[i].nodeid == s->nodeid && !removals_has(&s->removed, by->removed.items[i]))
                        return ORIGIN_REMOVED;
        return ORIGIN_MEMBER;
}

bool foreign_nodes_find(const MemberState *states, size_t n, enum stranger ret[static SYNC_MEMBERS_MAX])
{
        size_t refusals[SYNC_MEMBERS_MAX] = { 0 }, fewest = SIZE_MAX;
        bool is_judge[SYNC_MEMBERS_MAX] = { 0 };

        for (size_t i = 0; i < n; i++) {
                ret[i] = ORIGIN_MEMBER;
                for (size_t k = 0; k < n; k++) {
                        refusals[i] += classify_member(&states[k], &states[i]) != ORIGIN_MEMBER;
                        is_judge[i] |= classify_member(&states[i], &states[k]) != ORIGIN_MEMBER;
                }
                if (is_judge[i] && refusals[i] < fewest)
                        fewest = refusals[i];
        }
        for (size_t i = 0; i < n; i++)
                for (size_t k = 0; is_judge[i] && refusals[i] == fewest && k < n; k++)
                        if (ret[k] == ORIGIN_MEMBER)
                                ret[k] = classify_member(&states[i], &states[k]);
        for (size_t i = 0; i < n; i++)
                if (is_judge[i] && refusals[i] == fewest && ret[i] != ORIGIN_MEMBER)
                        return false;
        return true;
}
