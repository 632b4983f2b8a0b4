/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Removes the read-only devices through which a restore has read a copy (wire/lun-copy.h). */
#include "core/job/background-task.h"

/* Removes the devices of the restore with that id. If that fails, it is repeated in the background. */
void job_lun_copy_unmap(Job *j, const char *id);
/* Removes the devices that a crash of storaged has left. A reboot leaves none. */
extern const BackgroundTask lun_copy_devices_background_task;
