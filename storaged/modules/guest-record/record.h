/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The cluster's record of a libvirt guest, named by its UUID. Besides what libvirt keeps about the guest, it has:
 *
 *   node           the node that has published the definition
 *   owner, epoch   the node that has taken the guest last, and a number that rises whenever a node takes it
 *   released       in place of `owner`: when the owner undefined the guest, in ns since 1970
 *   serial         changes whenever the guest's disks do
 *   time           when the definition last changed, in seconds since 1970
 *   disks-time     when the disks last changed, in ns since 1970
 *   idle           the disks come from the edit of a stopped guest on a node that was not the owner
 *   superseded     {NODE: note} for the nodes from which `guest recover` has taken the guest
 *
 * A record of 0.6.0 has only the first of these, and its node counts as its owner.
 *
 * Every write happens under the guest's lock, and only if the record is still the one that the writer read before it
 * asked libvirt. A node that takes the guest changes the record, so a former owner's write is refused. The cluster file
 * system refuses it if the writer hangs under the lock, and loses that. Never call libvirt under the lock.
 */
#include "modules/guest-record/record-kinds.h"

/* Returns the record's owner, or NULL if it has none or `record` is NULL. */
const char *guest_record_get_owner(json_object *record);
/* Whether two definitions write to the same images in the same slots. */
bool guest_record_has_same_disks(const char *xml, const char *other_xml);

/* Takes the guest's lock, and reads the record. *ret_record is NULL if there is none. */
int job_guest_record_lock(Job *j, const char *uuid, ClusterLock **ret_lock, json_object **ret_record,
                          struct storaged_error *err);
int job_guest_record_lock_within(Job *j, const char *uuid, uint64_t wait_usec, ClusterLock **ret_lock,
                                 json_object **ret_record, struct storaged_error *err);
/* Takes the guest's lock. Fails with -EBUSY unless the record equals `old`, which is NULL for a missing one. */
int job_guest_record_lock_unchanged(Job *j, const char *uuid, json_object *old, ClusterLock **ret,
                                    struct storaged_error *err);
/* Makes this node the owner of `record`, which was read under `lock`, and writes it. Does nothing if it is already. */
int job_guest_record_take(Job *j, const char *uuid, json_object *record, const ClusterLock *lock,
                          struct storaged_error *err);
/*
 * Prepares `record` to replace `old`, which may be NULL: it gets this node as its owner, and the numbers and times that
 * follow from `old`. A "time" that it has already is kept. `read_ns` is when its definition was read from libvirt.
 */
void guest_record_stamp(const Core *c, json_object *record, json_object *old, uint64_t read_ns);
/* Notes in the record that its owner no longer defines the guest. */
void guest_record_release(json_object *record);
