/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "base/timer.h"

#include <errno.h>

#include "base/clock.h"
#include "base/log.h"

void timer_arm(sd_event *event, sd_event_source **timer, uint64_t usec, sd_event_time_handler_t fn, void *userdata)
{
        uint64_t at = now_usec() + usec, set = UINT64_MAX;
        int r;

        if (!*timer) {
                r = sd_event_add_time(event, timer, CLOCK_MONOTONIC, at, 5 * USEC_PER_MSEC, fn, userdata);
                if (r < 0 && r != -ESTALE) /* -ESTALE means that the event loop has ended */
                        (void) log_error_errno(r, "can't create a timer");
                return;
        }
        if (sd_event_source_get_enabled(*timer, NULL) > 0)
                (void) sd_event_source_get_time(*timer, &set);
        if (set <= at)
                return;
        (void) sd_event_source_set_time(*timer, at);
        (void) sd_event_source_set_enabled(*timer, SD_EVENT_ONESHOT);
}
