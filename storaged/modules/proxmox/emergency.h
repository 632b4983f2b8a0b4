/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Takes the leases of the guests that storaged-emergency-start(8) has started without storaged. */
#include "core/job/background-task.h"

extern const BackgroundTask pve_emergency_background_task;
