/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The watchdog passes from storaged to storaged-guard, and back. */
#include "core/nodes/guard-client.h"

/*
 * Puts the guard in charge of the watchdog, which storaged hands over if it has it open. `timeout_s` 0 disarms it, and
 * then nobody arms it. *ret_timeout_s is what the driver has set. -EAGAIN: the node has no pulse; -ERANGE: the timeout
 * does not suit Corosync or --gone-after. The others go by the node's record, so write a longer timeout there first.
 */
int job_guard_arm(Job *j, const char *device, unsigned timeout_s, unsigned *ret_timeout_s, struct storaged_error *err);
/* HA is no longer used: the watchdog is storaged's again. -EBUSY: the guard still has guests. */
int job_guard_retire(Job *j, struct storaged_error *err);
