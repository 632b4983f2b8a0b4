/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The tasks behind `guest start`, `shutdown`, `stop` and `export`, for libvirt's guests on this node. */
#include "core/job/job.h"

enum guest_command { GUEST_START, GUEST_SHUTDOWN, GUEST_STOP, GUEST_EXPORT };

/* Runs the command on the guest with this name or id. `directory` is the target of an export, or NULL. */
int job_guest_command(Job *j, enum guest_command command, const char *name, const char *directory,
                      struct storaged_error *err);
