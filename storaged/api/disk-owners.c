/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "api/disk-owners.h"

#include "base/alloc.h"
#include "wire/json.h"
#include "wire/volname.h"

enum disk_right disk_owners_get_right(const Request *r, const char *storage, const char *volname)
{
        AUTO(freep) char *volid = NULL;

        if (!r->disk_rights || !volname)
                return DISK_RIGHT_NONE;
        volid = xasprintf("%s:%s", storage, volname_canonical(volname));
        return (enum disk_right) json_get_uint(r->disk_rights, volid, DISK_RIGHT_NONE);
}
