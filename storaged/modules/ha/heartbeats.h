/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Signs of life that clusterfs passes to all nodes without storing them. */
#include "core/job/job.h"
#include "wire/json.h"

/*
 * Sends this node's `beat`, and waits a moment for it to come back. `heard` gets the last beat of each node since the
 * last call, by name. True if ours came back: then no earlier beat is still under way. *fd is the connection, or
 * -EBADF.
 */
bool job_heartbeats_exchange(Job *j, int *fd, json_object *beat, json_object *heard);
