/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The timeout of a watchdog device, for storaged and storaged-guard. */
#include <storaged/error.h>

/* Sets it, and makes sure that nothing happens earlier. *timeout_s becomes the driver's. `path` is for errors. */
int watchdog_timeout_set(int fd, const char *path, unsigned *timeout_s, struct storaged_error *err);
/* Stops the device, so that it may be closed. -EBUSY: its driver has nowayout, and the device still has to be fed. */
int watchdog_timeout_stop(int fd);
