/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Checks that a storage can do what `on-volume-remove discard=1` asks for. */
#include "core/config/config.h"
#include "core/job/job.h"

/*
 * Fails if the storage is configured to discard removed volumes, and one of its nodes reports a device that can't
 * discard. A node that does not answer is ignored, because a removal skips the discard if the device refuses it. `s`
 * need only stay valid until the job first waits.
 */
int job_check_discard(Job *j, const StorageConfig *s, struct storaged_error *err);
