/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Removes what a backup, restore or clone leaves behind if it fails or is interrupted. Each writes a record on its node
 * before it creates anything. The record stays until the removal has succeeded, so a crash or a dead storage only
 * delays that.
 */
#include "core/job/background-task.h"
#include "core/job/record.h"
#include "core/nodes/stream.h"

/* The record of one backup or restore. A zeroed struct has none. */
typedef struct Leftovers {
        const RecordKind *kind;
        char id[STREAM_TOKEN_SIZE];
        json_object *record;
} Leftovers;

void leftovers_deinit(Leftovers *l);
/* Records that the files of the backup `volid` are about to be written. */
int job_leftovers_of_backup(Job *j, const char *guest, const char *volid, Leftovers *ret, struct storaged_error *err);
/*
 * Records that these volumes are about to be created, whose names nobody else may choose. They stay if the guest with
 * this name and UUID gets defined. Without a UUID, they stay only after job_leftovers_keep().
 */
int job_leftovers_of_restore(Job *j, const char *guest, const char *uuid, const StrList *volids, Leftovers *ret,
                             struct storaged_error *err);
/*
 * Does the same for a clone. Its linked volumes first have the temporary VMID `link_vmid`, which must have no volumes
 * on their storages yet. It is 0 for a full clone.
 */
int job_leftovers_of_clone(Job *j, const char *guest, const char *uuid, const StrList *volids, uint32_t link_vmid,
                           Leftovers *ret, struct storaged_error *err);
/* Waits until this node has no earlier record of the backup `volid`, whose settling would remove new files, too. */
int job_leftovers_await(Job *j, const char *volid, struct storaged_error *err);
/* Removes only the record. */
int job_leftovers_keep(Job *j, Leftovers *l, struct storaged_error *err);
/*
 * Removes the leftovers and the record, now or in the background. `result` is that of the work. The job can no longer
 * be stopped afterwards.
 */
void job_leftovers_settle(Job *j, Leftovers *l, int result);

extern const BackgroundTask backup_leftovers_background_task, restore_leftovers_background_task;
