/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The tasks behind `guest start`, `shutdown`, `stop` and `export`, for libvirt's guests on this node. */
#include "modules/guest/inventory.h"

enum guest_command { GUEST_START, GUEST_SHUTDOWN, GUEST_STOP, GUEST_EXPORT };

/* Runs the command on the guest with this name or id. `directory` is the target of an export, or NULL. */
int job_guest_command(Job *j, enum guest_command command, const char *name, const char *directory,
                      struct storaged_error *err);
/* Finds a guest of this node, and fails unless it belongs to libvirt. *ret points into `guests`. */
int job_find_libvirt_guest(Job *j, const char *name, enum inventory_depth depth, Inventory *guests, const Guest **ret,
                           struct storaged_error *err);
