/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads the list of nodes that were removed from the cluster. modules/members/renewal.c writes a line "NODEID TOKEN
 * NAME[ clean]" for each such node. The line first goes into a record of leaving_record_kind, while the node may still
 * be a member, and then into the record of removed_nodes_record_kind.
 */
#include <stdbool.h>
#include <stdint.h>

#include <storaged/error.h>

#include "base/paths.h"
#include "base/vec.h"

#define REMOVED_CLEAN "clean"

typedef struct RemovedNode {
        uint32_t id;
        char name[256];
        bool is_clean; /* the node held no volume and was in no lockspace when it left Corosync */
} RemovedNode;

typedef VEC(RemovedNode) RemovedNodes; /* the oldest first */

void removed_deinit(RemovedNodes *list);
/*
 * Reads the list of removed nodes; this may block. It includes removals that have only begun, so the caller must check
 * whether an id still belongs to a member.
 */
int removed_load(const Paths *p, RemovedNodes *ret, struct storaged_error *err);
/* Returns the most recently removed node of that name, or NULL. */
const RemovedNode *removed_find(const RemovedNodes *list, const char *name);
/*
 * Returns 1 if a node of that name was removed, 0 if not, or an error. Waits only briefly, so the event loop may call
 * it.
 */
int removed_glance(const Paths *p, const char *name);
