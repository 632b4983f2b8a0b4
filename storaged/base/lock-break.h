/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The ioctls by which storaged asks clusterfs to remove a cluster lock before it expires. clusterfs has to decide that,
 * because only it knows which node holds the lock.
 */
#include <stdint.h>

#include <sys/ioctl.h>

/*
 * A request to break a cluster lock. The ioctl is made on the open directory priv/lock.
 *
 * It fails with EBUSY if a node other than `holder` has the lock, or if the node that has it is a member of the
 * cluster. It fails with EAGAIN if the lock was just renewed, and with ENOTTY or ENOSYS if the file system lacks the
 * ioctl.
 */
typedef struct LockBreak {
        uint32_t holder;     /* the expected holder's node id, or 0 for any node */
        uint32_t is_dry_run; /* only report whether the lock would be removed */
        uint32_t idle_s;     /* if not 0, also break the lock of a member that has not renewed it for this long */
        char name[256];
} LockBreak;

#define LOCK_BREAK_IOCTL _IOW(0xcf, 3, LockBreak)

/*
 * A request to remove a leftover cluster lock of this node. The caller must know that no process holds it. The ioctl
 * fails with EBUSY for any other lock.
 *
 * It may be made on any directory. As a side effect, it proves that this node's copy of the file tree is current, even
 * if the result is ENOENT.
 */
typedef struct LockReclaim {
        uint32_t must_be_inherited; /* the lock must not have been taken or renewed since clusterfs started */
        char name[256];
} LockReclaim;

#define LOCK_RECLAIM_IOCTL _IOW(0xcf, 4, LockReclaim)
