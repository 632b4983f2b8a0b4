/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What storaged asks of clusterfs to remove a lock before it has expired. Only clusterfs knows who holds one. */
#include <stdint.h>

#include <sys/ioctl.h>

/*
 * The request, on the open directory priv/lock. EBUSY: another node holds the lock, or its holder is a member of the
 * cluster. EAGAIN: it was just renewed. ENOTTY, ENOSYS: the file system can't do this.
 */
typedef struct LockBreak {
        uint32_t holder;     /* a node id; 0: any */
        uint32_t is_dry_run; /* only tell whether it would be removed */
        uint32_t idle_s;     /* unless 0: the holder may be a member, if it has not renewed the lock for so long */
        char name[256];
} LockBreak;

#define LOCK_BREAK_IOCTL _IOW(0xcf, 3, LockBreak)

/*
 * Removes a lock of this node that the caller knows to have no holder. EBUSY: it is not such a lock. ENOENT, which any
 * directory answers, also shows that this node's tree is current.
 */
typedef struct LockReclaim {
        uint32_t must_be_inherited; /* it was neither taken nor renewed since clusterfs started */
        char name[256];
} LockReclaim;

#define LOCK_RECLAIM_IOCTL _IOW(0xcf, 4, LockReclaim)
