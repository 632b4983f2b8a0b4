/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The part of a move that is special to the backup of a libvirt guest. Such a backup consists of several files, which
 * the module `guest-backup` measures, copies and frees through hooks. All else is the move of any other file.
 */
#include "modules/move/journal.h"

/* What the hook `copy_guest_backup` gets. */
typedef struct BackupMove {
        const char *from, *to; /* volume ids */
        Limit *limit;
        bool skips_verify;
        Move *move; /* the last two members are for the functions below */
        MoveDisk *disk;
} BackupMove;

/* Makes the target the move's own, so that a failure frees it. Call it once the name is claimed, before it exists. */
int backup_move_adopt_target(Job *j, const BackupMove *b, struct storaged_error *err);
void backup_move_report_progress(const Job *j, const BackupMove *b, uint64_t done, uint64_t total);
