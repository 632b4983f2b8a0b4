/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Feeds a watchdog that is no longer needed, but whose driver can't stop it (nowayout). See decision 0064. */
#include <errno.h>

#include "core/core.h"

typedef struct IdleWatchdog {
        char *device; /* the device's path below the root directory; NULL if no watchdog is idle */
        sd_event_source *timer;
        int fd;
} IdleWatchdog;

#define IDLE_WATCHDOG_INIT ((IdleWatchdog) { .fd = -EBADF })

/* Records that storaged or its guard has given up the device, which may still be running. Logs a failure. */
void idle_watchdog_record(const Core *c, const char *device);
/*
 * Stops the watchdog that idle_watchdog_record() has recorded, if there is one. If it can't be stopped, starts to feed
 * it. Logs a failure.
 */
void idle_watchdog_adopt(IdleWatchdog *w, Core *c);
/* Closes the device and removes the record, because the device is in use again. */
void idle_watchdog_hand_over(IdleWatchdog *w, const Core *c);
/* Closes the device, which keeps running. The record stays for the next idle_watchdog_adopt(). */
void idle_watchdog_deinit(IdleWatchdog *w);
