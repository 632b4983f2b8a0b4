/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Copies the local disks of a running guest during its migration. The target allocates each disk on the storage with
 * the same id, and libvirt mirrors the data through the relay. The node that does not keep the guest frees its own
 * copies. A file that is not a volume becomes a volume on the target, and the old file is kept, as after a move.
 */
#include "core/volume/operation-lock.h"
#include "modules/migration/journal.h"
#include "wire/guest.h"

/* Runs on the source node. Adds the guest's local volumes and files to the migration, and lists their drive slots. */
int job_local_disks_collect(Job *j, const Guest *g, const char *target, Migration *m, StrList *slots,
                            struct storaged_error *err);
/* Adds the guest's local ISO images, and the local backing files of its shared disks, as media. */
int local_disks_collect_media(const Core *c, const Guest *g, Migration *m, struct storaged_error *err);
/* Computes the fingerprints of the guest's media, which job_local_disks_compare() checks on the target. */
int job_local_disks_fingerprint(Job *j, Migration *m, struct storaged_error *err);
typedef VEC(OpLock *) LocalOpLocks;
/* Takes operation locks on the local disks, which keep snapshots and resizes away during the copy. */
int local_disks_lock(Core *c, const Migration *m, LocalOpLocks *ret, struct storaged_error *err);
void local_op_locks_deinit(LocalOpLocks *holds);
/* Checks on the target that it can take the local disks. */
int job_local_disks_check(Job *j, const Migration *m, struct storaged_error *err);
/*
 * Compares the guest's local ISO images and backing files with the files on this node. Fails if a file that the guest
 * has open differs. Other differences are appended to `warnings`.
 */
int job_local_disks_compare(Job *j, const Migration *m, json_object *warnings, struct storaged_error *err);
int job_local_disks_allocate(Job *j, Migration *m, struct storaged_error *err);
/* Lets the guest's QEMU open the new volumes. Call this once the guest is defined on the target. */
int job_local_disks_grant(Job *j, const Migration *m, struct storaged_error *err);
/*
 * Replaces the source's disk paths in the guest's definition with the target's. Returns -EXDEV if the definition lacks
 * a disk; the other disks are still rewritten.
 */
int local_disks_rewrite(Migration *m, struct storaged_error *err);
/* Describes the local disks for storaged-libvirt as [{"slot", "to"}]. Returns NULL if out of memory. */
json_object *local_disks_describe(const Migration *m);
/*
 * Frees this node's copies of the guest's local disks. Call this only after the migration's journal is removed, so that
 * it is never repeated: a second attempt might delete another volume that has got the same name.
 */
void job_local_disks_free(Job *j, const Migration *m);
