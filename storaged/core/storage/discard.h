/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Checks that a storage can do what `on-volume-remove discard=1` asks for. */
#include "core/config/config.h"
#include "core/job/job.h"

/*
 * Fails if the storage is to discard removed volumes, and one of its nodes reports a device that can't. A node that
 * does not answer is no obstacle: a removal skips the discard where the device refuses it. Uses `s` only before it
 * waits.
 */
int job_check_discard(Job *j, const StorageConfig *s, struct storaged_error *err);
