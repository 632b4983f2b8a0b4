/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Each member judges each other one by its own tree. A stranger's tree says that the others are the strangers, so the
 * judgement that counts is that of the member whom the fewest refuse. The age of a tree is no proof: a node that ran
 * alone can have any term.
 */
#include "clusterfs/engine/foreign-nodes.h"

/* All members had stored a confirmed identity. A tree without it is older, and is replaced, or it is foreign. */
static bool is_foreign_to(const MemberState *a, const MemberState *b)
{
        return a->id.is_confirmed && !str_eq(a->id.text, b->id.text) && (b->id.is_confirmed || sync_compare(b, a) > 0);
}

static enum stranger judge(const MemberState *by, const MemberState *s)
{
        if (!by->has_identity || !s->has_identity)
                return ORIGIN_MEMBER;
        if (is_foreign_to(by, s) || is_foreign_to(s, by))
                return ORIGIN_FOREIGN;
        /* A node that joins anew has no history. */
        for (size_t i = 0; s->last.term > 0 && i < by->removed.n; i++)
                if (by->removed.items[i].nodeid == s->nodeid && !removals_has(&s->removed, by->removed.items[i]))
                        return ORIGIN_REMOVED;
        return ORIGIN_MEMBER;
}

/* A member of the first release sends no identity. It sides with those that were in its last term. */
static bool refuses(const MemberState *states, size_t n, const MemberState *by, const MemberState *s)
{
        for (size_t i = 0; !by->has_identity && by->last.term > 0 && i < n; i++)
                if (states[i].last.term == by->last.term && states[i].last.nonce == by->last.nonce &&
                    judge(&states[i], s) != ORIGIN_MEMBER)
                        return true;
        return judge(by, s) != ORIGIN_MEMBER;
}

bool foreign_nodes_find(const MemberState *states, size_t n, enum stranger ret[static SYNC_MEMBERS_MAX])
{
        size_t refusals[SYNC_MEMBERS_MAX] = { 0 }, fewest = SIZE_MAX;
        bool is_judge[SYNC_MEMBERS_MAX] = { 0 };

        for (size_t i = 0; i < n; i++) {
                ret[i] = ORIGIN_MEMBER;
                for (size_t k = 0; k < n; k++) {
                        refusals[i] += refuses(states, n, &states[k], &states[i]);
                        is_judge[i] |= judge(&states[i], &states[k]) != ORIGIN_MEMBER;
                }
                if (is_judge[i] && refusals[i] < fewest)
                        fewest = refusals[i];
        }
        for (size_t i = 0; i < n; i++)
                for (size_t k = 0; is_judge[i] && refusals[i] == fewest && k < n; k++)
                        if (ret[k] == ORIGIN_MEMBER)
                                ret[k] = judge(&states[i], &states[k]);
        for (size_t i = 0; i < n; i++)
                if (is_judge[i] && refusals[i] == fewest && ret[i] != ORIGIN_MEMBER)
                        return false;
        return true;
}
