/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Which nodes have a storaged that works, and which of them is the manager. While HA is used, each node writes a sign
 * of life to the cluster directory every few seconds. Safety does not depend on there being only one manager.
 */
#include "core/job/background-task.h"

extern const BackgroundTask ha_presence_background_task;

/* `check` tells whether this node has changes of its guests to publish. */
void ha_presence_open(bool (*check)(const Core *c));
void ha_presence_close(Core *c);
bool ha_presence_is_alive(const Core *c, const char *node);
/* The node's last sign of life, in seconds since 1970; 0: none. */
uint64_t ha_presence_get_heartbeat(const Core *c, const char *node);
/* HaNodeFacts.published_s and member_s */
void ha_presence_get_times(const Core *c, const char *node, uint64_t *ret_published_s, uint64_t *ret_member_s);
/* Borrowed until the caller waits; NULL: there is none. */
const char *ha_presence_get_manager(const Core *c);
/* HaCluster.manager_usec; 0: this node is not the manager. */
uint64_t ha_presence_get_manager_usec(const Core *c);
/* HaCluster.cold_start_usec */
uint64_t ha_presence_get_cold_start(const Core *c);
/* When this node first saw `subject` with that value. Now, if it can't remember. */
uint64_t ha_presence_note(Core *c, const char *subject, uint64_t value);
