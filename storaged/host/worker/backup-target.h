/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The new qcow2 file into which a guest backup copies one disk. */
#include "host/worker/backup-chain.h"

typedef struct BackupTarget {
        Call *call;
        const char *path;
        const BackupChain *below; /* the layers that it is an overlay on; may be empty */
        uint64_t size;
        bool is_compressed;
        Disk disk; /* is open between the next two functions, and may be larger than `size` */
} BackupTarget;

int backup_target_create(BackupTarget *t);
/* Closes the file, and makes it durable. *ret is its length. */
int backup_target_finish(BackupTarget *t, uint64_t *ret);

/*
 * Calls `run`, which copies to the directory. Ends that copy before it fills the file system, which may also have the
 * sparse disks of guests.
 */
int backup_run_within_reserve(Call *c, const char *directory, int (*run)(void *data), void *data);
