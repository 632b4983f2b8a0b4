/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A storage takes no new volumes while the record of a drain (modules/drain) exists. */
#include "core/core.h"

/* -EBUSY if the storage is being drained. */
int draining_check(const Core *c, const char *storage, struct storaged_error *err);
/* Removes the record of the storage's drain. Blocks. */
int draining_remove(const Core *c, const char *storage, const Fence *fence);
