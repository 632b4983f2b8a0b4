/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sets the clock of a libvirt guest after a long pause, during which it has stood still. */
#pragma once

#include "core/core.h"
#include "wire/guest.h"

/* Call this after resuming a guest. `paused_usec` is when the pause began, on the monotonic clock, or 0 if unknown. */
void clock_follow_pause(Core *c, const Guest *g, uint64_t paused_usec);
