/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * On a full disk, libvirt completes a snapshot or a pivot, but fails to save the definition and never tries again.
 * After its next restart the guest would boot the image that it has left.
 */
#include "core/guest/volumes.h"

/* Has libvirt save a running guest's definition, in the background, if its file lags. `before`: what the guest had. */
int job_unsaved_check(Job *j, const char *name, const GuestVolumes *before, struct storaged_error *err);
