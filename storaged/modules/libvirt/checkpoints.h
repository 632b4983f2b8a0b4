/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A rollback, a conversion or a crash ends the dirty bitmaps of a disk. libvirt keeps the checkpoints that name them,
 * and can't delete those, so that even the next full backup fails. Only a running guest shows which they are.
 */
#include "core/job/background-task.h"

/* Deletes the guest's checkpoints that have lost their bitmaps, in the background. */
void checkpoints_prune_soon(Core *c, const char *name);
/* Prunes a running guest's checkpoints again whenever they change. */
extern const BackgroundTask checkpoints_background_task;
