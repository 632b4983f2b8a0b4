/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The space that a pool's quota leaves. Ceph's own "max_avail" ignores it. */
#include <storaged/plugin.h>

#include "wire/json.h"

/* `stats`: those of a pool in the answer to "df detail". Pure. */
void ceph_quota_limit(json_object *stats, struct storaged_status *status);
