/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The tasks behind `guest start`, `shutdown`, `stop` and `export`, for libvirt's guests on this node. */
#include "core/job/job.h"

enum guest_command { GUEST_START, GUEST_SHUTDOWN, GUEST_STOP, GUEST_EXPORT };

/* Starts the command's task, and replies with its UPID. `directory` is the target of an export, or NULL. */
void guest_command_begin(Core *c, enum guest_command command, const char *guest, const char *directory,
                         const char *user, reply_fn fn, void *userdata);
