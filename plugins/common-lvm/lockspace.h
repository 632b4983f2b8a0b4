/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Whether this node may join a DLM lockspace. */
#include <stdbool.h>

/* True if the lockspace of this volume group is not started here and Corosync reports that there is no quorum. */
bool lockspace_lacks_quorum(const char *vg);
/* Unless the lockspace is started, waits up to 15 s for udev's queue to empty. */
void lockspace_wait_for_udev(const char *vg);
