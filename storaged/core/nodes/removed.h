/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Former members. modules/members/renewal.c writes a line "NODEID TOKEN NAME[ clean]" for each: first to a
 * leaving_record_kind, while the node may still be a member, and then to removed_nodes_record_kind.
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
        bool is_clean; /* it held no volume and was in no lockspace when it was made to leave Corosync */
} RemovedNode;

typedef VEC(RemovedNode) RemovedNodes; /* the oldest first */

void removed_deinit(RemovedNodes *list);
/* Includes removals that have only begun: check that the id is no member's. Blocks. */
int removed_load(const Paths *p, RemovedNodes *ret, struct storaged_error *err);
/* The last one of that name, or NULL. */
const RemovedNode *removed_find(const RemovedNodes *list, const char *name);
/* 1: a node of that name was removed; 0; -errno. For the event loop: it waits only for a moment. */
int removed_glance(const Paths *p, const char *name);
