/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The dirty bitmap operations of common/bitmaps.h for a volume's files. No process is started for a file whose header
 * shows no bitmaps.
 */
#include "common-file/chain.h"
#include "common/bitmaps.h"

int file_drop_bitmaps(FileStore *fs, STORAGED_VOL, const char *rel, enum bitmaps_choice which, STORAGED_ERR);
int file_copy_bitmaps(FileStore *fs, STORAGED_VOL, const char *from_rel, const char *to_rel, STORAGED_ERR);
/* Removes the dirty bitmaps from the files of all snapshots. */
int chain_drop_bitmaps(FileStore *fs, STORAGED_VOL, const Chain *c, STORAGED_ERR);
void file_warn_of_lost_bitmaps(FileStore *fs, STORAGED_VOL, const char *action);
