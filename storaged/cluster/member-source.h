/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Where membership.c gets its data: corosync.c, or corosync-none.c if the library is missing at build time. The
 * Makefile chooses.
 */
#include "base/vec.h"
#include "cluster/membership.h"

typedef struct MemberSource MemberSource;

/* The configured nodes. Their is_online is not set. */
typedef struct MemberList {
        char name[256]; /* of the cluster */
        uint64_t version;
        uint32_t local_id, device_votes;
        uint32_t expected_votes; /* 0: not set */
        bool is_two_node, is_last_man_standing, allows_downscale;
        uint32_t stall_ms; /* for so long no message may pass after a node has failed */
        VEC(Member) nodes;
} MemberList;

/* All are called from the event loop. */
typedef struct MemberEvents {
        void (*quorum)(void *userdata, bool is_quorate, const uint32_t *online, size_t n_online);
        void (*list)(void *userdata, const MemberList *list); /* borrowed */
        void (*lost)(void *userdata);                         /* the connection was lost and is being retried */
        void *userdata;
} MemberEvents;

/* Connects in the background and never blocks. -EOPNOTSUPP: storaged was built without Corosync. */
int member_source_new(MemberSource **ret, const MemberEvents *events, sd_event *event);
MemberSource *member_source_free(MemberSource *s);
DEFINE_CLEANUP(MemberSource *, member_source_free)
/* Reads the list of nodes again, because it may have changed. */
void member_source_reread(MemberSource *s);
