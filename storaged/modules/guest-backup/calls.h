/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Calls the workers of storages for backups and restores. host/worker/call-backup.c implements the calls "backup_…". */
#include "core/job/job.h"
#include "core/storage/limit.h"

/* One call for a volume. */
typedef struct BackupCall {
        const char *op, *volid;
        json_object *args, *answer; /* both are owned by the struct, and may be NULL */
        Limit *limit;               /* paces a call that copies data; or NULL */
        json_object *attachment;    /* for job_backup_call(): too long for `args`, and so sent as a file; borrowed */
        /* For job_backup_copy(): gets the progress instead of the task, with `userdata` as its JobCall's place. */
        void (*progress)(void *call, uint64_t done, uint64_t total);
        void *userdata;
} BackupCall;

void backup_call_deinit(BackupCall *call);
/* Returns the storage of a volume id, if this node can use it. Otherwise returns NULL, and sets `err`. */
const StorageConfig *backup_find_storage(Core *c, const char *volid, struct storaged_error *err);
/* Fails unless the storage can hold the backups of libvirt guests. Any node may be the one that uses it. */
int backup_check_storage(const Core *c, const char *storage, struct storaged_error *err);

/* Makes a short call in the storage's own worker, which fails at once if the storage is known to hang. */
int job_backup_call(Job *j, BackupCall *call, struct storaged_error *err);
/* Makes a call that copies data, in a worker of its own. The call fails if it makes no progress for two minutes. */
int job_backup_copy(Job *j, BackupCall *call, struct storaged_error *err);
/* Like job_backup_copy() for `to`, which reads the raw+size stream that `from` sends. */
int job_backup_stream(Job *j, BackupCall *from, BackupCall *to, struct storaged_error *err);
/* Tells the rest of the daemon that the volume was created, and that its storage's figures are out of date. */
void backup_announce_volume(Core *c, const char *volid);
/* Finds backups as host/worker/call-backup-list.c describes. Takes ownership of `args`. */
int job_backups_find(Job *j, const char *storage, json_object *args, json_object **ret, struct storaged_error *err);
