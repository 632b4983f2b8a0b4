/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Requests to lvmlockd for which LVM has no command. */
#include <stdbool.h>

#include <storaged/error.h>

#define LOCKD_SOCKET "/run/lvm/lvmlockd.socket"

enum lockd_answer {
        LOCKD_READY, /* the lock was granted, or another host has it */
        LOCKD_STOPPED,
        LOCKD_STARTING,
        LOCKD_FAILED,
};

/* Takes a volume group's lock in shared mode, and releases it. */
enum lockd_answer lockd_try_lock(const char *vg);
/* Whether it is running. Connects to its socket, which also exists after it was killed. */
bool lockd_is_running(void);
/* Whether a volume group on this node has sanlock's global lock. */
bool lockd_has_global(void);
/* Enables the global lock in this volume group. Only one of the groups that a node sees may have it. */
int lockd_enable_global(const char *vg, struct storaged_error *err);
/* -EBUSY: another host has the lockspace of this volume group started. */
int lockd_check_alone(const char *vg, struct storaged_error *err);
/* Releases all locks of the volume group. Before that, make sure that this node no longer writes to it. */
int lockd_drop(const char *vg, struct storaged_error *err);
/* Begins to leave DLM's global lockspace. True once lvmlockd has no lockspace at all. */
bool lockd_leave_global(void);
/* The lock manager to which its option --gl-type ties the global lock; NULL: that of its first lockspace. */
const char *lockd_get_fixed_manager(void);
