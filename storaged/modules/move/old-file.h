/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Records the files and devices whose data was moved to a volume. Many sites define their guests from XML files, which
 * a move can't change, and which therefore still name the old file. The record keeps a guest with such a definition
 * from starting on the outdated data, as a move state does for a volume.
 */
#include "core/job/job.h"
#include "wire/guest.h"

/* Records that the guest's disk has moved to the volume `to`. A failure is only logged, because the move is done. */
void old_file_note(Job *j, const DiskRef *disk, const char *guest, const char *to);
/*
 * Returns -EINVAL if the guest would write to a file from which its disk was moved away. A file that somebody has
 * changed or replaced since the move is accepted.
 */
int old_file_check(Job *j, const Guest *g, struct storaged_error *err);
