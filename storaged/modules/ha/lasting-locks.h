/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds the storages on which QEMU's image locks would outlive this node. An NFS 3 server keeps a lock until its holder
 * boots again, and no other node can start the guest meanwhile.
 */
#include "base/message.h"
#include "base/mounts.h"
#include "core/core.h"

#define LASTING_LOCK_TEXT                                                                                        \
        MSG(MOUNTED_NFS_SERVER_KEEPS_DEAD_NODE, "storage '%s' is mounted with NFS 3, whose server keeps a dead " \
                                                "node's lock on the disk: mount it with vers=4 or nolock")

/* Whether the mount's server keeps the locks of a dead client. Does no I/O. */
bool ha_mount_keeps_locks(const Mount *m);
/* Appends the ids of the shared storages that this node has mounted in that way. */
void ha_list_lasting_locks(const Core *c, StrList *ret);
/* Whether the storage is one of those. */
bool ha_has_lasting_locks(const Core *c, const char *storage);
/* Returns the one of `storages` on which a guest with these volumes has a disk that it writes to, or NULL. */
const char *ha_find_lasting_lock(const Core *c, const StrList *storages, const StrList *volumes);
