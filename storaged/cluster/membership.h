/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The members of the cluster, which of them are reachable, and whether this node may change what they share. Corosync
 * knows this if corosync.conf configures this node for a cluster. Otherwise this is a single node, which is always
 * quorate.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <storaged/cleanup.h>
#include <storaged/error.h>
#include <systemd/sd-event.h>

typedef struct Membership Membership;

#define MEMBER_LINKS_MAX 8u /* of Corosync */

typedef struct Member {
        char name[256]; /* as in corosync.conf, else its address */
        uint32_t id;    /* 0: no cluster */
        uint32_t votes;
        char ip[64]; /* numeric, of the first ring; "": unknown */
        char other_ips[MEMBER_LINKS_MAX - 1][64];
        bool is_online, is_local;
        bool is_confirmed_off;
        bool is_unexpected; /* an administrator has lowered the expected votes since it was last online */
        uint64_t gone_usec; /* CLOCK_MONOTONIC; since then offline without a break while we were the majority; or 0 */
} Member;

/*
 * `conf`: the paths where corosync.conf can be, with NULL at the end. There is a cluster while one of them exists. If
 * the first is NULL, this is a single node forever.
 */
int membership_new(Membership **ret, const char *node, const char *const *conf, sd_event *event);
Membership *membership_free(Membership *m);
DEFINE_CLEANUP(Membership *, membership_free)

/* `fn` is called from the event loop after the members or the quorum have changed. It replaces the previous one. */
void membership_watch(Membership *m, void (*fn)(void *userdata), void *userdata);
/* Checks whether corosync.conf was created, removed or changed. Costs a few stat() calls. */
void membership_refresh(Membership *m);

/* False until Corosync has answered. */
bool membership_is_settled(const Membership *m);
bool membership_is_cluster(const Membership *m);
bool membership_is_quorate(const Membership *m);
/* 0, or -EROFS with a message that begins with "no quorum". */
int membership_check_quorum(const Membership *m, struct storaged_error *err);
/*
 * Whether no other part of the cluster can say the same. A quorum is less than that: with two_node, or with fewer
 * expected votes, both sides of a split have one.
 */
bool membership_is_majority(const Membership *m);
/* The votes that this takes. */
uint64_t membership_get_majority(const Membership *m);
/* Whether it is known that the quorum needs this node and all others that vote, as with two votes. */
bool membership_needs_all(const Membership *m);
/* Whether an administrator has confirmed that it is off. Then a majority does without it, until it is online again. */
void membership_set_confirmed_off(Membership *m, const char *name, bool is_off);
/* The votes of the nodes that are online, or of the others. */
uint64_t membership_count_votes(const Membership *m, bool is_online);
/* Sets Member.is_unexpected for the nodes that are offline now. */
void membership_note_lowered_votes(Membership *m);
/* Whether the loss of some single node would leave the others without a majority. */
bool membership_has_vital_node(const Membership *m);
/* The option of corosync.conf by which both sides of a split can be quorate, or NULL. */
const char *membership_get_split_option(const Membership *m);

/*
 * When the last message was sent that came back through a majority (CLOCK_MONOTONIC), or 0. Such messages are sent only
 * while a member is offline, or on request. If they stop coming back, the quorum is lost.
 */
uint64_t membership_get_quorum_check_usec(const Membership *m);
void membership_request_quorum_check(Membership *m, bool is_requested);
/* For how long no message may pass after a node has failed. */
uint64_t membership_get_stall_usec(const Membership *m);

/* All members sorted by id, including this node. Valid until the event loop runs again. */
const Member *membership_get_members(const Membership *m, size_t *ret_n);

static inline const Member *membership_get_range(const Membership *m, const Member **ret_end)
{
        size_t n = 0;
        const Member *members = membership_get_members(m, &n);

        *ret_end = n > 0 ? members + n : members;
        return members;
}

/* Loops over those members, and declares `member`. The loop must not wait. */
#define MEMBER_EACH(member, membership)                                                             \
        for (const Member *member##_end, *member = membership_get_range(membership, &member##_end); \
             member != member##_end; member++)

const Member *membership_find(const Membership *m, const char *name);
/* True if a member may have this numeric address, and also if the addresses are not known. */
bool membership_has_address(const Membership *m, const char *ip);
/* The cluster's name, and the version of its configuration; NULL and 0 for a single node. */
const char *membership_get_name(const Membership *m);
uint64_t membership_get_version(const Membership *m);
/* The votes that corosync.conf gives to the quorum device; 0: there is none. */
uint32_t membership_get_device_votes(const Membership *m);
