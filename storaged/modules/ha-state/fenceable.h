/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The guard pauses a node instead of resetting it only while every storage on which the node holds a volume can fence
 * it, by the list in the node's record. The other nodes rely on that.
 */
#include "core/job/job.h"

/* This local lock is held from reading the leases until the guard is told that all their storages can fence. */
#define FENCEABLE_LOCK "ha-fenceable"
#define FENCEABLE_LOCK_WAIT_USEC (60 * USEC_PER_SEC)

/*
 * Tells the guard if the storage can't fence this node. Call this after writing a lease and before using the volume.
 * Does nothing without HA.
 */
int job_fenceable_check(Job *j, const char *storage, struct storaged_error *err);
/* Whether this node's watchdog is armed, and only its reset would end the node's writes to some storage. */
bool ha_depends_on_reset(const Core *c);
