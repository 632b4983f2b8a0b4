/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Tracks which nodes have a working storaged, and which node is the manager. While HA is used, each node sends a
 * heartbeat every few seconds. Safety does not depend on there being only one manager.
 */
#include "core/job/background-task.h"

extern const BackgroundTask ha_presence_background_task;

/* Registers `check`, which tells whether this node has unpublished changes of its guests. */
void ha_presence_open(bool (*check)(const Core *c));
void ha_presence_close(Core *c);
bool ha_presence_is_alive(const Core *c, const char *node);
/* Returns the Unix time of the node's last heartbeat, or 0 if there was none. */
uint64_t ha_presence_get_heartbeat(const Core *c, const char *node);
/* Gets the Unix times at which the node last had all its guests' disks published, and was last a member. */
void ha_presence_get_times(const Core *c, const char *node, uint64_t *ret_published_s, uint64_t *ret_member_s);
/* Returns the manager's name, or NULL if there is no manager. The name is valid until the caller waits. */
const char *ha_presence_get_manager(const Core *c);
/* Returns since when this node has been the manager, or 0 if it is not the manager. */
uint64_t ha_presence_get_manager_usec(const Core *c);
/* Returns when freshly booted nodes formed the quorum, or 0 if there was no such start. */
uint64_t ha_presence_get_cold_start(const Core *c);
/* Returns when this node first saw `subject` with this value, which is now if the value is new. */
uint64_t ha_presence_note(Core *c, const char *subject, uint64_t value);
