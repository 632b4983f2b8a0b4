/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * For a build without Corosync's libraries. membership.c then leaves quorum to the cluster file system, which is
 * read-only without it.
 */
#include "cluster/member-source.h"
#include "cluster/quorum-check.h"

int member_source_new(MemberSource **ret, const MemberEvents *events, sd_event *event)
{
        (void) ret;
        (void) events;
        (void) event;
        return -EOPNOTSUPP;
}

MemberSource *member_source_free(MemberSource *s)
{
        (void) s;
        return NULL;
}

void member_source_reread(MemberSource *s)
{
        (void) s;
}

int quorum_check_new(QuorumCheck **ret, sd_event *event, uint64_t interval_usec, uint64_t silence_usec,
                     quorum_check_fn fn, void *userdata)
{
        (void) ret, (void) event, (void) interval_usec, (void) silence_usec, (void) fn, (void) userdata;
        return -EOPNOTSUPP;
}

QuorumCheck *quorum_check_free(QuorumCheck *p)
{
        (void) p;
        return NULL;
}

int quorum_check_open_channel(void)
{
        return -EOPNOTSUPP;
}
