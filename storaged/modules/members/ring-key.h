/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Replaces Corosync's key while the cluster runs. */
#include "core/job/job.h"
#include "wire/config/coroconf.h"

#define RING_KEY_LEN 256u
#define RING_KEY_E_NONE 1

/* The key's file, relative to --root; borrowed from `conf`. NULL: Corosync uses none. */
const char *ring_key_get_file(const Core *c, json_object *conf);

/*
 * Replaces Corosync's key. The caller must hold a cluster lock, and all members must be online. Returns RING_KEY_E_NONE
 * if there is no key file to replace.
 */
int job_ring_key_renew(Job *j, struct storaged_error *err);
/* True while this node has a new key that others may lack. */
bool ring_key_is_pending(const Core *c);
/* Passes a pending key on to the other nodes. Needs no quorum. */
int job_ring_key_resume(Job *j, struct storaged_error *err);

/* --- the actions that each node runs during a key change */

/* Returns -EBUSY while this node has a pending key, that is, a new Corosync key that other nodes may lack. */
int job_ring_key_check(Job *j, struct storaged_error *err);
/* Notes the key as pending, and writes it to Corosync's key file. -EBUSY if another one is pending. */
int job_ring_key_install(Job *j, const char *key, struct storaged_error *err);
/* Ends the key's pending state, once all nodes use the key. Returns -EBUSY if a different key is pending. */
int job_ring_key_finish(Job *j, const char *key, struct storaged_error *err);
/* Drops the pending key, whichever it is. */
int job_ring_key_forget(Job *j, struct storaged_error *err);
