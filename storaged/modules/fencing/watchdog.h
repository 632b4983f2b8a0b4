/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A watchdog device that resets this node when it is fenced or out of touch with the cluster, or storaged hangs. */
#include "core/core.h"

typedef struct Watchdog Watchdog;

/* Opens and arms the watchdog. `device` is a path below the root directory. */
int watchdog_new(Watchdog **ret, Core *c, const char *device, unsigned timeout_s, struct storaged_error *err);
/* Disarms the watchdog, unless this node is fenced. A device that can't be stopped is left to idle_watchdog_adopt(). */
Watchdog *watchdog_free(Watchdog *w);
/* Returns the device's descriptor, borrowed, to be passed to storaged-guard. */
int watchdog_get_fd(const Watchdog *w);
/* Returns the timeout in seconds, as the driver has set it. */
unsigned watchdog_get_timeout(const Watchdog *w);
/* Frees the struct, but leaves the device armed, as when storaged-guard has the descriptor now. */
Watchdog *watchdog_leave(Watchdog *w);
/* While this node is fenced, the watchdog is not fed. */
void watchdog_set_fenced(Watchdog *w, bool is_fenced);
/* Notes that the cluster file system has just answered, and has quorum. */
void watchdog_note_files(Watchdog *w);
