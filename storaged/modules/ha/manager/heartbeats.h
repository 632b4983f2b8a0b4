/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Heartbeats that clusterfs passes to all nodes without storing them. */
#include "core/job/job.h"
#include "wire/json.h"

/*
 * Sends this node's heartbeat, and waits a moment for its echo. `heard` gets each node's latest heartbeat since the
 * last call, by name. Returns true if the echo came, which shows that no earlier heartbeat is still under way. *fd is
 * the connection to clusterfs, or -EBADF.
 */
bool job_heartbeats_exchange(Job *j, int *fd, json_object *heartbeat, json_object *heard);
