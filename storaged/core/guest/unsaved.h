/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * On a full disk, libvirt completes a snapshot or a pivot, but fails to save the definition and never tries again.
 * After its next restart the guest would boot the image that it has left.
 */
#include "core/job/job.h"
#include "core/problem/problem.h"

/* Has libvirt save a running guest's definition, in the background, if its file lags. */
int job_unsaved_check(Job *j, const char *name, struct storaged_error *err);
/* Reports those that can't be saved. */
void problems_of_unsaved(Problems *list);
