/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The way back for a node that was told to leave, but failed to: `abort` on the node, then in the cluster. */
#include "core/separate/step.h"

/* True if this node has begun to leave, and still has the cluster's keys. */
bool rejoin_is_possible(const Core *c);
/* On the node; replies with a UPID. */
void rejoin_begin(Core *c, reply_fn fn, void *userdata);
/* On the node: fails unless it has rejoined. */
int rejoin_work(Job *j, void *args, json_object **ret, struct storaged_error *err);
/* In the cluster: withdraws the order to leave if the node has rejoined. */
void rejoin_notice(Job *j, Separation *s);
