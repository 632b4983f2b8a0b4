/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The timeout of a watchdog device, for storaged and storaged-guard. */
#include <storaged/error.h>

/*
 * Sets the timeout, and makes sure that the watchdog does not act earlier. *timeout_s becomes the value that the driver
 * has chosen. `path` is used in error messages.
 */
int watchdog_timeout_set(int fd, const char *path, unsigned *timeout_s, struct storaged_error *err);
/* Stops the device, so that it may be closed. -EBUSY: its driver has nowayout, and the device still has to be fed. */
int watchdog_timeout_stop(int fd);
