/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The ioctls by which storaged asks clusterfs to remove a lock before it expires. Only clusterfs knows the holder. */
#include <stdint.h>

#include <sys/ioctl.h>

/*
 * A request to break a lock, made on the open directory priv/lock. Fails with EBUSY if another node holds the lock or
 * the holder is a member of the cluster, with EAGAIN if the lock was just renewed, and with ENOTTY or ENOSYS if the
 * file system lacks the ioctl.
 */
typedef struct LockBreak {
        uint32_t holder;     /* the expected holder's node id, or 0 for any node */
        uint32_t is_dry_run; /* only report whether the lock would be removed */
        uint32_t idle_s;     /* if not 0, also break the lock of a member that has not renewed it for this long */
        char name[256];
} LockBreak;

#define LOCK_BREAK_IOCTL _IOW(0xcf, 3, LockBreak)

/*
 * A request to remove a lock that belongs to this node, and that the caller knows no process holds. Fails with EBUSY
 * for any other lock. The request may be made on any directory; even the result ENOENT proves that this node's copy of
 * the file tree is current.
 */
typedef struct LockReclaim {
        uint32_t must_be_inherited; /* the lock must not have been taken or renewed since clusterfs started */
        char name[256];
} LockReclaim;

#define LOCK_RECLAIM_IOCTL _IOW(0xcf, 4, LockReclaim)
