/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Hands the watchdog device from storaged to the daemon storaged-guard, and back. */
#include "core/nodes/guard-client.h"

/*
 * Puts storaged-guard in charge of the watchdog. If storaged has the device open, it hands the descriptor over. A
 * `timeout_s` of 0 disarms the watchdog for good. *ret_timeout_s is the timeout that the driver has set.
 *
 * Fails with -EAGAIN if the quorum check fails, and with -ERANGE if the timeout does not suit Corosync or --gone-after.
 * Before raising the timeout, publish the new value in this node's record, because the other nodes rely on the value
 * there.
 */
int job_guard_arm(Job *j, const char *device, unsigned timeout_s, unsigned *ret_timeout_s, struct storaged_error *err);
/* Returns the watchdog to storaged when HA is no longer used. Fails with -EBUSY if the guard still has guests. */
int job_guard_retire(Job *j, struct storaged_error *err);
