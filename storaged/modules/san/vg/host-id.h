/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The nodes' sanlock host IDs, 1 to 2000, kept in the cluster directory. A node keeps its ID for ever. */
#include <stddef.h>

#include <storaged/error.h>

#include "base/fence.h"
#include "base/paths.h"

#define HOST_ID_MAX 2000u

/*
 * Call it under a lock of the cluster. ids: in: what each node's own configuration says, 0: nothing; out: each node's
 * ID. Nodes without one get the lowest free ID. -EEXIST: a node's configuration has the ID of another node, or another
 * ID than the node was given before.
 */
int host_ids_assign(const Paths *p, const char *const *nodes, size_t n, unsigned *ids, const Fence *fence,
                    struct storaged_error *err);
