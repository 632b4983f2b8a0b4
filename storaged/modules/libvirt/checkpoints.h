/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Deletes libvirt checkpoints whose dirty bitmaps were destroyed by a rollback, a conversion or a crash. libvirt keeps
 * such checkpoints and can't delete them, so even the next full backup fails. They can be identified only while the
 * guest runs.
 */
#include "core/job/background-task.h"

/* Deletes the guest's checkpoints that have lost their bitmaps, in the background. */
void checkpoints_prune_soon(Core *c, const char *name);
/* Prunes a running guest's checkpoints again whenever they change. */
extern const BackgroundTask checkpoints_background_task;
