/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What makes one backup incremental: the earlier backup that it builds on, and the bitmaps in the guest's QEMU. */
#include "modules/guest-backup/calls.h"
#include "modules/guest-backup/method.h"
#include "wire/guest.h"

typedef struct DiskIncrement {
        char slot[MANIFEST_SLOT_SIZE];
        char token[MANIFEST_TOKEN_SIZE]; /* of the new bitmap, or empty */
        enum backup_reason bitmap;       /* as in MethodFacts */
        json_object *begun;              /* the helper's answer to "bitmap-begin" */
        bool is_parent_unreadable;
} DiskIncrement;

/* A zeroed struct needs only the first three members. */
typedef struct Increment {
        ChainOptions options;
        const Guest *guest;
        const char *volid; /* of the new backup */

        char *parent_volid; /* NULL if there is no backup to build on */
        Manifest parent;
        StrList damaged; /* the slots whose chain has a damaged backup */
        VEC(DiskIncrement) disks;
} Increment;

void increment_deinit(Increment *x);

/* Claims the new backup's name, and finds its parent. */
int job_increment_claim(Job *j, Increment *x, struct storaged_error *err);
/* Begins a running guest's bitmap for one disk. Call it before the backup's instant. A failure only costs time. */
int job_increment_begin_bitmap(Job *j, Increment *x, const char *slot, struct storaged_error *err);
/*
 * Chooses the disk's method, and returns the arguments of the call "backup_write" without its source. `disk` is from
 * the helper's call "backup-describe". Call it after the backup's instant.
 */
int job_increment_plan_disk(Job *j, Increment *x, json_object *disk, json_object **ret, struct storaged_error *err);
/* Makes the disk's next plan a full one. */
void increment_reject_parent(Increment *x, const char *slot);
bool increment_has_rejected_parent(const Increment *x);
/* Marks the earlier backups that the new one has shown to be wrong. It may take as long as a verification. */
void job_increment_mark_earlier(Job *j, const Increment *x, const Manifest *made, Limit *limit);
