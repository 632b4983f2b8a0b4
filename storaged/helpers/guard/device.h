/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Controls the watchdog device. Opening the device, setting its timeout and closing it all feed the watchdog, so do
 * these only while feeding is allowed. systemd keeps a copy of the descriptor, so the device stays open if this process
 * ends.
 */
#include <storaged/error.h>

/* Returns the watchdog's descriptor that an earlier guard has left with systemd, or -EBADF. */
int device_find(void);
/*
 * Opens the watchdog, unless *fd is open. *passed is the descriptor that storaged has handed over, or -EBADF; this
 * function takes ownership of it.
 */
int device_open(int *fd, const char *path, int *passed, struct storaged_error *err);
/* Like device_open(), and sets the timeout. *timeout_s gets the one that the driver chose. */
int device_arm(int *fd, const char *path, int *passed, unsigned *timeout_s, struct storaged_error *err);
int device_feed(int fd);
/* Stops and closes the watchdog. A watchdog that can't be stopped (nowayout) stays open, and must be fed. */
void device_disarm(int *fd);
void device_close(int *fd);
