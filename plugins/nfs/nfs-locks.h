/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Checks the lock service of an NFSv3 server. Without it, QEMU waits forever when it opens a disk. */
#include "common-file/mountpoint.h"
#include "nfs/nfs-server.h"

#define LOCKS_CODE "NO_LOCK_SERVICE"

/* Returns true if the mount sends QEMU's locks to a lock service over TCP. NFSv4 has its own locks. Does no I/O. */
bool locks_need_service(const MountInfo *m);
/*
 * Checks the lock service. Returns -ENOLCK if the server says that it has none, or another error if the service or the
 * portmapper can't be reached.
 */
int locks_check_service(Server *s, uint64_t deadline_ms, STORAGED_ERR);
/* Reports a finding if the lock service is registered but can't work, or if the portmapper can't be asked. */
int locks_report(Server *s, storaged_finding_fn fn, void *userdata);
