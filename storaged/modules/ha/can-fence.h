/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Keeps the list of storages that can fence this node in its record, and the guard's flag (ha/store/fenceable.h). */
#include "core/job/background-task.h"

/* The agent also wants it after each join. */
extern const BackgroundTask ha_can_fence_background_task;
