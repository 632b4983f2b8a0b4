/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The storages of all nodes, as each node sees them. */
#include "core/core.h"

/*
 * The rows of GET /nodes/{node}/storage of all nodes, with "node" added. "age" is the age of the figures in seconds.
 * For a node that does not answer now, the rows of its last answer, else the state "unknown", with the reason in
 * "node_reason".
 */
void overview_query(Core *c, reply_fn fn, void *userdata);
