/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The set of disks that a backup is asked to leave out. It is part of the backup's name, because a backup without a
 * disk can't stand in for one that has it. These functions do no I/O.
 */
#include <storaged/error.h>

#include "base/str.h"
#include "wire/backup-name.h"

typedef struct Exclusion {
        StrList slots;                          /* sorted, and each only once */
        char label[GUEST_BACKUP_EXCLUDED_SIZE]; /* as in GuestBackupName.excluded */
} Exclusion;

void exclusion_deinit(Exclusion *x);
/*
 * Reads slots that are separated by commas or spaces into a zeroed struct, which needs exclusion_deinit() even after a
 * failure. `text` may be NULL.
 */
int exclusion_parse(const char *text, Exclusion *ret, struct storaged_error *err);
/* Returns whether a backup with this label is known to leave out no other disks than those of `x`. */
bool exclusion_covers(const Exclusion *x, const char *label);
