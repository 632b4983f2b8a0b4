/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The connection to Corosync: ordered messages (libcpg), the quorum of the same ring (libquorum), the list of nodes
 * (libcmap). It connects by itself, and reconnects when Corosync comes back.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <systemd/sd-event.h>

#include <storaged/cleanup.h>

#include "base/str.h"
#include "base/vec.h"

typedef struct Member {
        uint32_t nodeid, pid;
} Member;

typedef struct ClusterNode {
        uint32_t nodeid;
        char name[256], ip[64];
        bool is_online;
        bool has_no_vote; /* it is joining or leaving */
} ClusterNode;

typedef struct ClusterInfo {
        char name[256];
        uint64_t config_version;
        uint32_t nodeid; /* our own */
        bool has_quorum_device;
        bool is_ring_quorate; /* as Corosync has last reported, however many daemons run */
        VEC(ClusterNode) nodes;
} ClusterInfo;

/* Majorities are counted among the nodes that have a vote. */
static inline bool cluster_is_voter(const ClusterInfo *info, uint32_t nodeid)
{
        for (size_t i = 0; i < info->nodes.n; i++)
                if (info->nodes.items[i].nodeid == nodeid)
                        return !info->nodes.items[i].has_no_vote;
        return true;
}

static inline size_t cluster_count_voters(const ClusterInfo *info)
{
        size_t n = 0;

        for (size_t i = 0; i < info->nodes.n; i++)
                n += !info->nodes.items[i].has_no_vote;
        return n;
}

/* Callbacks to the owner, all on the event loop's thread. */
typedef struct CorosyncEvents {
        /* A new configuration. Until the next one, messages come from these members. n = 0: the connection was lost. */
        void (*members)(void *userdata, const Member *members, size_t n);
        void (*message)(void *userdata, Member from, const void *data, size_t len);
        /* The quorum of the last configuration's ring is known, or has changed. */
        void (*quorum)(void *userdata, bool is_quorate);
        /* All pending messages have been dispatched. */
        void (*settled)(void *userdata);
        void *userdata;
} CorosyncEvents;

typedef struct Corosync Corosync;

int corosync_new(sd_event *event, const char *group, const CorosyncEvents *events, Corosync **ret);
Corosync *corosync_free(Corosync *c);
DEFINE_CLEANUP(Corosync *, corosync_free)

/* 0; -EAGAIN: Corosync is busy, retry later; -ENOTCONN. */
int corosync_send(Corosync *c, const void *header, size_t header_len, const void *data, size_t len);
/* Leaves the group and joins again, as a member that has no state. Safe to call from callbacks. */
void corosync_restart(Corosync *c);
/* Joining has succeeded: the next restart does not have to wait. */
void corosync_is_well(Corosync *c);
bool corosync_is_joined(const Corosync *c);
/*
 * The present ring is quorate, and enough of its nodes have a daemon in the group that any two such groups share a
 * node: a majority of all nodes or, where Corosync accepts fewer (two_node, qdevice), all nodes of the ring.
 * pair.h has the exceptions for two nodes beside a quorum device.
 */
bool corosync_is_quorate(const Corosync *c);
/* Would that many voters in the group be enough? */
bool corosync_is_enough(const Corosync *c, size_t n_members);
bool corosync_quorum_is_current(const Corosync *c);
void corosync_ring(const Corosync *c, uint32_t *ret_node, uint64_t *ret_seq);
const ClusterInfo *corosync_info(const Corosync *c);
/* Makes Corosync on all nodes reload its configuration. Runs in a thread of its own; nobody waits for it. */
void corosync_reload(void);
