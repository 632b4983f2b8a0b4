/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Releases the leases that Proxmox VE's tasks leave behind. Otherwise a guest could not start on another node while
 * this node is off.
 */
#include "core/job/background-task.h"

extern const BackgroundTask claim_idle_background_task;

/* Records that the machine is shutting down, so that the next stop of storaged is not treated as a restart. */
void claim_idle_note_shutdown(void);
/*
 * Releases idle leases while storaged stops, after its tasks have ended. Runs the event loop for a few seconds at most,
 * so a job must not call this.
 */
void claim_idle_release_at_stop(Core *c);
