/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * While a node is fenced, tracks which other nodes are online in Corosync although their storaged is down or hangs.
 * Such a node can't look after a fence, so another one has to.
 */
#include "core/job/job.h"

/* Whether the node's storaged has not answered when it was last asked. Never true for this node. */
bool silent_nodes_has(const Core *c, const char *node);

enum {
        SILENT_NODES_E_CHANGED = 1, /* other nodes are silent than before */
};

/* Asks the other nodes again. A node that hangs delays this. May return SILENT_NODES_E_CHANGED. */
int job_silent_nodes_update(Job *j, struct storaged_error *err);
