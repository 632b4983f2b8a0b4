/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * All backups of one guest in a directory, which may share layers. These functions find the backup that a new one
 * builds on, mark those that need a damaged layer, and remove the layers that none needs.
 *
 * No lock is taken, because other clusters may use the same share. Instead, a layer is always listed by a manifest or
 * by a claim for as long as a backup needs it: a new backup lists its parent's layers in its claim, and only then
 * checks that the parent still exists.
 */
#include "host/worker/backup-files.h"

/* The backup that a new one builds on. */
typedef struct BackupParent {
        char *file; /* the name of its manifest, or NULL if there is no such backup */
        Manifest manifest;
        StrList damaged; /* the slots whose chain has a damaged backup */
        char *flaw;      /* which file a newer backup was found to lack, or NULL. Those that need it are marked */
} BackupParent;

void backup_parent_deinit(BackupParent *parent);
/* Finds the newest good backup before `f` that has layers, and leaves out the same disks. Fills a zeroed struct. */
int backup_series_find_parent(Call *c, const BackupFiles *f, BackupParent *ret);
/* Appends the slots of the disks in `m` whose chain has a backup that is marked as damaged. */
int backup_series_list_damaged(Call *c, const BackupFiles *f, const Manifest *m, StrList *slots);
/* Returns 1 if the storage lists this file of the guest now, 0 if not, or an error. */
int backup_series_has_file(Call *c, const BackupFiles *f, const char *file);
/* Adds a key to `layers` for each layer that another backup of the guest lists. Without `with_damaged`, a good one. */
int backup_series_list_layers(Call *c, const BackupFiles *f, bool with_damaged, json_object *layers);

/* Marks the backups that lack a file, and those that need `layer`, which may be NULL. */
int backup_series_mark_damaged(Call *c, const BackupFiles *f, const char *layer);
/* Marks the tracked backups that have followed the last full read of the disk, from its layer `first` on. */
int backup_series_mark_incomplete(Call *c, const BackupFiles *f, const char *first);

typedef struct SweepResult {
        uint64_t kept_bytes;       /* in the layers that the backup `f` has written, and that remain */
        struct storaged_error why; /* if its code is negative: why layers stay that may be spare */
} SweepResult;

/* Removes the guest's layers that no claim and no manifest lists. A failure only leaves spare files. */
SweepResult backup_series_sweep(Call *c, const BackupFiles *f);
/*
 * Fails while any node removes layers of the guest. A move calls this after its claim, because it may bring back a
 * layer that a hanging node has already found to be spare.
 */
int backup_series_check_no_sweep(Call *c, const BackupFiles *f);
