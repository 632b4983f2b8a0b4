/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Keeps a session to every portal. These are operations of the plugin contract; `self` is a Target. */
#include "common-san/target.h"

/* Starts the logins, and waits for the first session. */
int reconcile_activate(void *self, STORAGED_ERR);
/* Ends the storage's own sessions. Returns -EBUSY while this node uses one of their LUNs. */
int reconcile_deactivate(void *self, STORAGED_ERR);
/* Reports the status, and begins the login attempts that are due. The daemon calls this about once a second. */
int reconcile_status(void *self, struct storaged_status *ret, STORAGED_ERR);
