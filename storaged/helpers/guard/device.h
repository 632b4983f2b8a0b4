/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The watchdog device. Opening it, setting its timeout and closing it all feed it, so they are done only when it may be
 * fed. A copy of the descriptor is in systemd's store, so that the end of this process does not close it.
 */
#include <storaged/error.h>

/* The descriptor that an earlier guard has left with systemd, or -EBADF. */
int device_find(void);
/* `passed` is the device if storaged had it open, and is taken; or -EBADF. *timeout_s becomes the driver's. */
int device_arm(int *fd, const char *path, int *passed, unsigned *timeout_s, struct storaged_error *err);
int device_feed(int fd);
/* Stops and closes it. One that can't be stopped (nowayout) stays open, and must be fed. */
void device_disarm(int *fd);
void device_close(int *fd);
