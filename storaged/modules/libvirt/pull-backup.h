/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads the disks of a running libvirt guest as they were at one instant, with a backup of libvirt in pull mode. QEMU
 * serves the disks over NBD, so a reader that hangs never blocks the guest.
 */
#include "core/job/background-task.h"
#include "wire/guest.h"

typedef struct PullBackup {
        const Guest *guest;
        json_object *slots; /* an array with the names of the disks, such as vda; borrowed */
        /* Copies the disks. It gets `data`, and is cancelled if the guest would suffer. */
        job_part copy;
        void *data;

        /* These members are set before `copy` is called. */
        const char *socket;       /* QEMU's NBD socket, with an export for each slot; valid only during `copy` */
        bool was_frozen;          /* the guest's agent had frozen the file systems at that instant */
        char freeze_failure[256]; /* why a guest that should have an agent was not frozen, or "" */
} PullBackup;

/*
 * Takes the lock that allows one backup of a guest at a time. Keep it until job_pull_backup() has returned. Fails
 * with -EBUSY if the guest is in another backup, which may be that of another tool.
 */
int job_pull_backup_lock(Job *j, const Guest *g, ClusterLock **ret, struct storaged_error *err);
/* Begins libvirt's backup, calls `copy`, and ends the backup. */
int job_pull_backup(Job *j, PullBackup *backup, struct storaged_error *err);
/* Ends the backups that an earlier storaged has left in libvirt, and thaws their guests. */
extern const BackgroundTask pull_backup_background_task;
