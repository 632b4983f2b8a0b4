/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A storage is managed if Proxmox VE asks storaged before it uses one of its volumes. The switch is the file
 * <cluster>/priv/storaged/managed/ID, which the Perl plugin reads too. It is not a property of the storage, because a
 * node without the plugin would drop that from storage.cfg.
 */
#include "core/job/job.h"

/*
 * The next three functions may block, so call them through job_in_io_thread(). They return -EINVAL for an invalid
 * storage id.
 */
/* Returns 1 if the storage is managed, 0 if not, or an error. */
int managed_get(const Paths *p, const char *storage, struct storaged_error *err);
/* Makes the storage managed or unmanaged, unless it is so already. `fence` may be NULL. */
int managed_set(const Paths *p, const char *storage, bool is_managed, const Fence *fence, struct storaged_error *err);
/* Appends the ids of all managed storages, sorted. */
int managed_list(const Paths *p, StrList *ret, struct storaged_error *err);

/* These run managed_get() and managed_set() in the I/O thread. */
int job_managed_get(Job *j, const char *storage, struct storaged_error *err);
int job_managed_set(Job *j, const char *storage, bool is_managed, struct storaged_error *err);
