/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The background work that each node does for fencing. It publishes its addresses and boot id, registers its
 * reservation key, manages its watchdog, and fences lost nodes.
 */
#include "core/job/background-task.h"
#include "modules/fencing/fencing-state.h"

/*
 * Publishes this node's addresses and boot id, arms or disarms its watchdog, and wakes the other background tasks of
 * upkeep.c.
 */
extern const BackgroundTask fencing_background_task;

/* Creates the module's state. Returns 0 or -ENOMEM. */
int fencing_open(Core *c);
/* Disarms the watchdog, and frees the state. Call this after the jobs have ended. */
void fencing_close(Core *c);
/* Whether fencing is automatic now. */
bool fencing_is_automatic(const Core *c);
/* Whether the record of fences had an entry when it was last read. */
bool fencing_has_fences(const Core *c);
/* The watchdog, if storaged has armed it; else -EBADF. Borrowed. */
int fencing_get_watchdog_fd(const Core *c);
/*
 * Returns the descriptor of the armed watchdog, or else that of an unused watchdog that storaged feeds because it can't
 * be stopped.
 */
int fencing_get_fd_for_guard(const Core *c);
/* Reads the guard's state again, because storaged-guard may have taken the watchdog or given it back. */
void fencing_follow_guard(Core *c);
/*
 * Checks that the watchdog works, by arming it and disarming it at once. Does nothing if storaged or storaged-guard is
 * in charge of it.
 */
int fencing_try_watchdog(Core *c, const FencingOptions *o, struct storaged_error *err);
/* Whether another program had the watchdog at the last try to arm it. If so, that is tried again now. */
bool fencing_is_watchdog_busy(Core *c);
