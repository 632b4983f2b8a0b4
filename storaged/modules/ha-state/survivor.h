/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Says what storaged's HA knows about the end of a lost node. The watchdog does not reset a node that is on standby, or
 * whose storages can fence it. Such a node may still run, however long it has been lost.
 */
#include "core/nodes/proof.h"

/* Whether a node with these volumes is paused when it loses the cluster, and not reset. */
bool ha_can_fence_all(const StrList *can_fence, const StrList *volumes);
/* The hook `add_evidence`. */
void ha_add_evidence(Job *j, const ProofQuestion *q, Evidence *e);
