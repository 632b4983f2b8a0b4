/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The nodes, storages and tasks of the whole cluster, in the form of Proxmox VE. Callers filter the rows by rights. */
#include "core/core.h"

/*
 * Replies with the rows of GET /cluster/resources. `type` is "node", "storage", or NULL for both. Any other type gives
 * an empty list.
 */
void resources_query(Core *c, const char *type, reply_fn fn, void *userdata);
/* Each node's running tasks and its latest ones, in no order. */
void resources_query_tasks(Core *c, reply_fn fn, void *userdata);
