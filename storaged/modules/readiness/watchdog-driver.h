/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Provides this node with a watchdog, now and after each boot. */
#include "core/job/job.h"

/* The kernel modules that may be loaded. The list ends with NULL. */
extern const char *const watchdog_drivers[];

/*
 * Loads `driver`, and tests the watchdog. If `driver` is NULL, it loads softdog unless the node has a watchdog. Returns
 * {"device", "identity"?, "driver"?}, where "driver" is the module that the node now loads at each boot.
 */
int job_watchdog_provide(Job *j, const char *driver, json_object **ret, struct storaged_error *err);
