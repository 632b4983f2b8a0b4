/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* This node's paths and multipath maps for single LUNs of the target. */
#include "zfs/server.h"

/* Finds the LUN on every live session, with its present size. *ret is its device. `link_name` may be NULL. */
int paths_add(const Target *t, unsigned lun, const char *wwid, const char *link_name, Disk *ret, STORAGED_ERR);
/* Removes this node's paths and map for a LUN, without asking the server. Returns -EBUSY while the LUN is in use. */
int paths_remove(const Target *t, const char *wwid, STORAGED_ERR);
/* Like paths_remove(), but does nothing if `link` exists or something else uses the LUN. */
void paths_release(const Target *t, const char *wwid, const char *link);
/* Removes the paths to LUNs that the server no longer has, and adds those of new sessions. */
int paths_reconcile(Server *s, STORAGED_ERR);
/* Returns the WWID of the LUN that a volume's link leads to, or "" if there is no such link. */
ZfsWord paths_get_linked_wwid(const char *path);
