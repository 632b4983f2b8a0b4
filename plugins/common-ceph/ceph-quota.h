/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The free space within a pool's quota. Ceph's own "max_avail" ignores the quota. */
#include <storaged/plugin.h>

#include "wire/json.h"

/* Limits the space in `status` to the quota. `stats` has a pool's statistics from "df detail". Does no I/O. */
void ceph_quota_limit(json_object *stats, struct storaged_status *status);
