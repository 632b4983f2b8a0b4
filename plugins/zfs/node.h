/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What this node's udev and multipathd have to know about the storage's LUNs. */
#include "common-zfs/store.h"

/* Before the LUN is scanned: its content is a guest's (udev/61-storaged.rules). */
int node_mark_lun(const char *wwid, STORAGED_ERR);
void node_unmark_lun(const char *wwid);
/* Writes or removes the storage's settings. */
int node_configure_multipath(const Zfs *z, bool is_wanted, STORAGED_ERR);
