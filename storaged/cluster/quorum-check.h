/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Checks that Corosync's view of the quorum is current, by periodically sending two messages on a round trip through
 * the cluster.
 */
#include <stdbool.h>
#include <stdint.h>

#include <systemd/sd-event.h>

typedef struct QuorumCheck QuorumCheck;

/* What votequorum said after a round trip. */
typedef struct QuorumCheckResult {
        uint64_t usec; /* CLOCK_MONOTONIC; when the message was sent */
        bool is_quorate;
        uint32_t votes;     /* the votes of this partition, including those from the quorum device */
        uint32_t threshold; /* the votes that make a quorum now */
        uint32_t expected;  /* the expected votes that are in effect; 0: unknown */
} QuorumCheckResult;

/*
 * Returns whether this partition has a quorum that rests on a majority. Either its votes or Corosync's quorum threshold
 * must reach `majority`. The threshold is accepted, too, because with auto_tie_breaker half of the votes are quorate
 * although the threshold is more than half.
 */
static inline bool quorum_check_is_majority(const QuorumCheckResult *result, uint64_t majority)
{
        return result && result->is_quorate && (result->votes >= majority || result->threshold >= majority);
}

/* Receives each result, or NULL if none has come for `silence_usec`. The callback may free the quorum check. */
typedef void (*quorum_check_fn)(void *userdata, const QuorumCheckResult *result);

int quorum_check_new(QuorumCheck **ret, sd_event *event, uint64_t interval_usec, uint64_t silence_usec,
                     quorum_check_fn fn, void *userdata);
QuorumCheck *quorum_check_free(QuorumCheck *p);

#define QUORUM_CHECK_GAP "\n"
#define QUORUM_CHECK_MESSAGE_MAX (128u << 10)

/*
 * Opens a broadcast channel through Corosync, and returns its socket or -errno. Each packet that is sent arrives at the
 * sockets of all nodes, this node included, unless the cluster is split. The special packet QUORUM_CHECK_GAP arrives
 * when a process has joined the channel, or has ended while its node stays up.
 */
int quorum_check_open_channel(void);
