/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Tracks whether the storages can fence this node, that is, reject its writes.
 *
 * When the node loses the cluster, storaged-guard either pauses its guests or lets the watchdog reset it. A pause is
 * allowed only if every storage on which the node holds a volume is listed in the node's HA record as able to fence it.
 * The other nodes rely on this rule.
 */
#include "core/job/job.h"

/*
 * A node-local lock. It is held from reading this node's leases until storaged-guard has been told that the storages of
 * all leased volumes can fence the node.
 */
#define FENCEABLE_LOCK "ha-fenceable"
#define FENCEABLE_LOCK_WAIT_USEC (60 * USEC_PER_SEC)

/*
 * Tells the guard if the storage can't fence this node. Call this after writing a lease and before using the volume.
 * Does nothing without HA.
 */
int job_fenceable_check(Job *j, const char *storage, struct storaged_error *err);
/* Whether this node's watchdog is armed, and only its reset would end the node's writes to some storage. */
bool ha_depends_on_reset(const Core *c);
