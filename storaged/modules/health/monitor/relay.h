/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Carries events to the nodes that have listeners. */
#include "core/core.h"

typedef struct Monitor Monitor;

typedef struct Relay {
        LIST_HEAD(, RelayPeer) peers;
        sd_event_source *timer;
} Relay;

/* Restores the other nodes' subscriptions from before storaged's restart. */
void relay_resume(Monitor *m);
/* Frees the peers. Call this after the links to other nodes have ended. */
void relay_deinit(Relay *r);
/*
 * Sends the subscriptions and events that are due. Call this when there are new events, listeners or cluster members.
 */
void relay_advance(Monitor *m);
/* Whether another node wants this node's events. */
bool relay_is_feeding(const Monitor *m);

/* Subscribes another node to this node's events. Fails with -EINVAL if that node is not a member. */
int relay_subscribe(Monitor *m, const char *node, struct storaged_error *err);
/*
 * Accepts a batch of events from `node`. `events` is a JSON array of {type, data}, and `has_gap` says that earlier
 * events are missing.
 */
int relay_receive(Monitor *m, const char *node, const char *events, bool has_gap, struct storaged_error *err);
