/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Hands the watchdog device from storaged to the daemon storaged-guard, and back. */
#include "core/nodes/guard-client.h"

/*
 * Puts the guard in charge of the watchdog, which storaged hands over if it has the device open. A `timeout_s` of 0
 * disarms the watchdog for good. *ret_timeout_s is what the driver has set. Fails with -EAGAIN if the quorum check
 * fails, and with -ERANGE if the timeout does not suit Corosync or --gone-after. The other nodes go by this node's
 * record, so write a longer timeout there first.
 */
int job_guard_arm(Job *j, const char *device, unsigned timeout_s, unsigned *ret_timeout_s, struct storaged_error *err);
/* Returns the watchdog to storaged when HA is no longer used. Fails with -EBUSY if the guard still has guests. */
int job_guard_retire(Job *j, struct storaged_error *err);
