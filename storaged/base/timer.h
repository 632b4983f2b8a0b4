/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* One-shot timers that are created when they are first needed. */
#include <stdint.h>

#include <systemd/sd-event.h>

/* Makes the timer fire after `usec`, unless it is already set to fire earlier. */
void timer_arm(sd_event *event, sd_event_source **timer, uint64_t usec, sd_event_time_handler_t fn, void *userdata);
