/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-ceph/ceph-quota.h"

void ceph_quota_limit(json_object *stats, struct storaged_status *status)
{
        uint64_t max_bytes = json_get_uint(stats, "quota_bytes", 0), stored = json_get_uint(stats, "stored", 0),
                 max_objects = json_get_uint(stats, "quota_objects", 0), left = UINT64_MAX;

        if (max_bytes > 0)
                left = max_bytes > stored ? max_bytes - stored : 0;
        if (max_objects > 0 && json_get_uint(stats, "objects", 0) >= max_objects)
                left = 0;
        if (left >= status->avail_bytes)
                return;
        status->avail_bytes = left;
        status->total_bytes = status->used_bytes + left;
}
