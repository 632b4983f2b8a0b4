/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* When a node leaves, the cluster replaces its keys. Any node completes that after a crash. */
#include "core/job/background-task.h"
#include "core/job/steps.h"

#define RENEWAL_E_PENDING 1

/* The keys, in the order in which they are replaced. */
extern const Procedure renewal_procedure;

/*
 * Announces the removal of a node, which triggers a key renewal once the node is no longer a member. Call this before
 * the node is removed from corosync.conf.
 */
int job_renewal_announce(Job *j, const char *node, uint32_t nodeid, bool is_clean, struct storaged_error *err);
/*
 * Renews the keys after the node was removed. Returns RENEWAL_E_PENDING if the rest follows in the background; the
 * task's log then says what it waits for.
 */
int job_renewal_run(Job *j, struct storaged_error *err);
/* Returns -EBUSY while a renewal of the cluster's keys is incomplete. Blocks only briefly. */
int renewal_check_done(const Core *c, struct storaged_error *err);

/* Completes a key renewal that any node has left unfinished. */
extern const BackgroundTask renewal_background_task;
/* Schedules a check for an unfinished key renewal, after a short delay. */
void renewal_schedule(Core *c);
