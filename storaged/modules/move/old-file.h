/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A file or device that a guest has left for a volume. Many sites define their guests from XML files, which a move
 * can't change. A note keeps such a definition from starting on the old data, as a mark does for a volume.
 */
#include "core/job/job.h"
#include "wire/guest.h"

/* A failure is logged: the move has taken place. */
void old_file_note(Job *j, const DiskRef *disk, const char *guest, const char *to);
/* -EINVAL if the guest would write to a file that it has left, and that nobody has changed or replaced since. */
int old_file_check(Job *j, const Guest *g, struct storaged_error *err);
