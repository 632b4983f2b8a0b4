/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Records the files and devices that guests have left for a volume. Many sites define their guests from XML files,
 * which a move can't change. The record keeps such a definition from starting on the old data, as a move state does for
 * a volume.
 */
#include "core/job/job.h"
#include "wire/guest.h"

/* Records that the guest's disk has moved to the volume `to`. A failure is only logged, because the move is done. */
void old_file_note(Job *j, const DiskRef *disk, const char *guest, const char *to);
/*
 * Returns -EINVAL if the guest would write to a file that it has left, and that nobody has changed or replaced since.
 */
int old_file_check(Job *j, const Guest *g, struct storaged_error *err);
