/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/config/ceph-path.h"

#include "base/fs.h"
#include "base/macro.h"
#include "base/mounts.h"
#include "wire/traits.h"

#define MOUNT_TABLE_MAX (16u << 20)

bool ceph_has_path(const char *path)
{
        AUTO(freep) char *table = NULL;
        Mount m;

        if (str_skip(path, "rbd:") || str_skip(path, "/dev/rbd"))
                return true;
        return path_is_local(path) && fs_read_file("/proc/self/mountinfo", MOUNT_TABLE_MAX, &table, NULL) >= 0 &&
               mounts_text_find(table, path, &m) > 0 && strstr(m.type, "ceph");
}
