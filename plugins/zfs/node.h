/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Configures this node's udev and multipathd for the storage's LUNs. */
#include "common-zfs/store.h"

/* Records for udev that the LUN holds a guest's data (udev/61-storaged.rules). Call this before scanning the LUN. */
int node_mark_lun(const char *wwid, STORAGED_ERR);
void node_unmark_lun(const char *wwid);
/* Writes or removes the storage's multipath settings. */
int node_configure_multipath(const Zfs *z, bool is_wanted, STORAGED_ERR);
