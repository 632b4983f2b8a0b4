/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finishes the zeroing or discarding of removed volumes (volume-wipe.c) in the background, and removes half-made ones.
 */
#include "core/config/config.h"
#include "core/job/background-task.h"

#define WIPE_REAP_TIMEOUT_USEC (120 * USEC_PER_SEC)

/* Whether the storage zeroes or discards a removed volume before it frees the space. `s` may be NULL. */
bool wipe_is_wanted(const StorageConfig *s);
/* Whether an interrupted operation can leave a hidden volume on the storage. `s` may be NULL. */
bool wipe_may_have_leftovers(const StorageConfig *s);
/* Schedules a search for leftovers, after an operation that has failed or has not waited for its own wipe. */
void wipe_leftovers_soon(Core *c);

extern const BackgroundTask wipe_leftovers_background_task;
