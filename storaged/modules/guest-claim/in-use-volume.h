/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Refuses an operation on a volume that guests use. */
#include "core/volume/guest-check.h"
#include "modules/guest/in-use.h"

/*
 * The hook check_in_use (in-use-volume.c). The core calls the hook before it takes the operation's lock, and again
 * under the lock.
 */
int check_in_use(Job *j, VolumeJob *request, enum guest_check_time time, GuestCheck **check,
                 struct storaged_error *err);
