/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Updates the list of storages that can fence this node, and storaged-guard's flag `can_be_fenced`
 * (modules/ha-state/fenceable.h).
 */
#include "core/job/background-task.h"

/* The background task that updates the list and the flag. The agent also schedules it each time the node joins HA. */
extern const BackgroundTask ha_can_fence_background_task;

/* Asks the storages again now, unless that has just been done or is being retried. */
void ha_can_fence_refresh(Core *c);
