/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Gives up the leases that Proxmox VE's tasks leave behind, so that no start has to wait for a node that is off. */
#include "core/job/background-task.h"

extern const BackgroundTask claim_idle_background_task;

/* The machine is shutting down, so the next stop of storaged is no restart. */
void claim_idle_note_shutdown(void);
/* For a stop of storaged, after its tasks have ended: runs the event loop for some seconds at most. Not for jobs. */
void claim_idle_release_at_stop(Core *c);
