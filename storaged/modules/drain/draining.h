/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A storage takes no new volumes while the record of its drain exists. These are the hooks of the module. */
#include "core/core.h"

/* -EBUSY if the storage is being drained. */
int draining_check(const Core *c, const char *storage, struct storaged_error *err);
/* Returns 1 if the storage has the record of a drain, 0 if not, or a negative errno. Blocks. */
int draining_has_record(const Paths *p, const char *storage);
/* Removes the record of a removed storage, so that a new storage of that name is open. Blocks. */
void draining_remove_record(const Paths *p, const char *storage, const Fence *fence);
