/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* common/bitmaps.h for the files of a volume. A file whose header shows no bitmaps costs no process. */
#include "common-file/chain.h"
#include "common/bitmaps.h"

int file_drop_bitmaps(FileStore *fs, STORAGED_VOL, const char *rel, enum bitmaps_choice which, STORAGED_ERR);
int file_copy_bitmaps(FileStore *fs, STORAGED_VOL, const char *from_rel, const char *to_rel, STORAGED_ERR);
/* From the files of all snapshots. */
int chain_drop_bitmaps(FileStore *fs, STORAGED_VOL, const Chain *c, STORAGED_ERR);
void file_warn_of_lost_bitmaps(FileStore *fs, STORAGED_VOL, const char *action);
