/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Makes one backup of a libvirt guest of this node. */
#include "core/job/job.h"
#include "modules/guest-backup/method.h"

/* The texts are borrowed. */
typedef struct BackupSpec {
        const char *guest; /* its name or UUID */
        const char *storage;
        const char *user;
        const char *excluded; /* the slots of disks to leave out, separated by commas; or NULL */
        int64_t bwlimit;      /* as in LimitSpec */
        const char *job;      /* NULL by hand. A job's backup gives way to a migration or a shutdown of the guest */
        ChainOptions chain;
} BackupSpec;

/* Fails if this node can't make such a backup now, whichever guest it is of. Does no I/O. */
int guest_backup_check(Core *c, const BackupSpec *spec, struct storaged_error *err);
/*
 * Makes and verifies the backup, in a job with a task. *ret is its volume id. -EBUSY and -EAGAIN mean that the guest or
 * one of its disks is in other work, so that a later attempt may succeed.
 */
int job_guest_backup(Job *j, const BackupSpec *spec, json_object **ret, struct storaged_error *err);
