/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Tells the core what Proxmox VE's names and configurations show about the use of a volume. Both functions are hooks,
 * and return false on a node without Proxmox VE.
 */
#include "core/job/job.h"

/* Tells whether Proxmox VE has made the volume for one backup or suspension. No guest has such a volume as a disk. */
bool volume_use_is_temporary(const Core *c, const char *volname);
/*
 * Tells whether neither a guest's configuration on the node nor the node's published list of running guests names the
 * volume. Returns false if one of them can't be read.
 */
bool volume_use_is_ruled_out(Job *j, const char *node, const char *volname);
