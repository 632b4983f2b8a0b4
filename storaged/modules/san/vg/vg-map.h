/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Gets a multipath map for the LUN of a volume group. Debian's multipath maps only the LUNs that it has been told of.
 */
#include "core/job/job.h"

/*
 * Allows the LUN in multipath.cfg, waits until the nodes have their maps, and then calls `check`, which also has to
 * refuse a node that still has none. After a failure, an entry that this call has added is removed again.
 */
int job_vg_map_lun(Job *j, const char *wwid, job_part check, void *data, struct storaged_error *err);
